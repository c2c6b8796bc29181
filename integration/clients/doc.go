// Package clients has the tests that run go-redis, rueidis and libraries that are built on them
// against embernode processes.
//
// Besides the clients that have a sample in docs/store/connecting.md, Ember's tests use redis-cli,
// redis-benchmark, rueidis, phpredis and redis_exporter. They also run the main examples of Bull,
// BullMQ, redlock, rate-limiter-flexible, connect-redis, @socket.io/redis-adapter, redsync,
// redis_rate and go-redis/cache.
package clients
