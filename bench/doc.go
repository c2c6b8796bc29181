// Command bench runs the same load against embernode, Redis and, if it is installed, Valkey. It
// prints the results next to embernode's targets:
//
//	go run ./bench                        # the throughput suites, about six minutes
//	go run ./bench --suite types          # hashes, sets, sorted sets and lists
//	go run ./bench --suite full           # all suites, about 25 minutes and 5 GB of memory
//	go run ./bench --suite memory,offered --repeats 5 --json >result.json
//	go run ./bench --suite migration --keys 50000 --seconds 1 --repeats 1 --large-value 16
//	go run ./bench --servers redis,redis  # the measurement noise on this machine
//	go run ./bench --suite full --keys 10000 --requests 20000 --repeats 1 --seconds 1
//
// The suites are:
//
//	pipelines    SET and GET of 64-byte values, at pipeline depths 1, 16 and 64
//	cached       GET with a dataset that fits in the CPU caches
//	commands     INCR, EXPIRE, EVAL, and MGET and MSET of ten keys with one hash tag
//	types        commands and memory per element, for large and small collections
//	offered      open-loop latency at half the baseline's maximum throughput
//	memory       resident bytes per key: 64-byte values, 8-byte values, with a TTL
//	collector    embernode's garbage collection under load: CPU share and longest pause
//	growth       throughput with many keys relative to throughput with few
//	durability   the cost of persistence, and the time to restart
//	migration    the speed of slot migration and its impact on clients; needs redis-cli
//	replication  the cost of a replica, the speed of a full sync, and the failover time
//
// The number of keys derives from --keys: cached uses a hundredth of it, collector five times it,
// and growth both a tenth and ten times it.
//
// The command starts and stops every server itself, on a free loopback port. Each is a single-node
// cluster that owns all slots, except in the migration and replication suites, and only the
// durability suite enables persistence. All servers are filled with the same keys first, so every
// GET is a hit. Unpipelined load comes from redis-benchmark. Pipelined load comes from package
// load's generator, because redis-benchmark would be the bottleneck.
//
// A shared machine's speed varies from minute to minute. Runs are therefore interleaved (A B A B),
// and each figure is the median of several runs, shown with their range. Each throughput figure
// comes with the server's CPU time per request. That depends less on other activity on the machine,
// and it still distinguishes servers without pipelining, where the client is the bottleneck.
package main
