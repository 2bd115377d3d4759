package main

import "go.etcd.io/etcd/clientv3"

func connect(address string) []func(string) {
	db := must(clientv3.NewFromURL(address))
	return []func(string){
		func(key string) { must(db.Put(ctx, key, string(value))) },
		func(key string) { must(db.Get(ctx, key)) },
	}
}
