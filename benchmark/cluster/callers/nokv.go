package main

import "nokv"

func connect(address string) []func(string) {
	db := must(nokv.Connect(ctx, address, nokv.Config{}))
	return []func(string){
		func(key string) { must(0, db.Put(ctx, key, value)) },
		func(key string) { must(db.Get(ctx, key)) },
	}
}
