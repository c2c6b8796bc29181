// Package appbugs has three bugs that are common in applications of Redis, each with its fix. The
// tests find them with package embertest and go-redis.
//
//	counter.go   a retried INCR counts twice
//	lock.go      a lock without fencing loses an update
//	queue.go     a job is lost between its pop and its processing
//
// To see the failure reports of the buggy versions, and then that the fixed versions pass:
//
//	go test -buggy
//	go test
package appbugs
