// Prints the puts and gets a second of 64 callers. Arguments: nokv|etcd ADDRESS SECONDS
//
// It is built with either nokv.go or etcd.go.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"time"
)

var ctx, value = context.Background(), make([]byte, 100)

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func rate(call func(key string), duration time.Duration) float64 {
	began, counts, total := time.Now(), make(chan int, 64), 0
	for i := 0; i < cap(counts); i++ {
		go func() {
			calls := 0
			for ; time.Since(began) < duration; calls++ {
				call(fmt.Sprintf("user%020d", rand.Intn(3000)))
			}
			counts <- calls
		}()
	}
	for i := 0; i < cap(counts); i++ {
		total += <-counts
	}
	return float64(total) / time.Since(began).Seconds()
}

func main() {
	duration := must(time.ParseDuration(os.Args[3] + "s"))
	for _, call := range connect(os.Args[2]) {
		rate(call, duration/2)
		fmt.Println(rate(call, duration))
	}
}
