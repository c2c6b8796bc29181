// Package clients has the tests that run go-redis, rueidis and libraries that are built on them
// against embernode processes.
package clients
