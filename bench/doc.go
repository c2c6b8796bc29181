// Command bench runs the same load against embernode and the installed Redis and Valkey. By default
// it runs the headline suite. docs/store/performance.md has the results, and describes the method:
//
//	go run ./bench                        # the headline suite, about ten minutes
//	go run ./bench --peers ~/peers        # with ~/peers/redis/bin and ~/peers/valkey/bin
//	go run ./bench --rows production      # only its rows with TLS, fsync, PUBLISH and a hot key
//	go run ./bench --rows zones           # only those with the replica 2 ms away
//	go run ./bench --rows replica-one,set-100k --ember ./embernode --repeats 3
//	go run ./bench --client generator     # a cross-check with package load's generator
//	go run ./bench --servers redis,redis  # the measurement noise on this machine
//	go run ./bench --suite commands --scale 0.1 --rows '^scripts:|GEOSEARCH'
//	go run ./bench --suite synced,defaults --short       # about two minutes
//	go run ./bench --suite full           # all but soak
//	go run ./bench --suite soak --servers redis,ember    # 2 GB of keys, ten minutes for each
//	go run ./bench --suite soak --keys 50000 --seconds 30 --rate 2000
//	go run ./bench --suite memory,offered --repeats 5 --json >result.json
//	go run ./bench --suite migration --keys 50000 --seconds 1 --repeats 1 --large-value 16
//	go run ./bench --suite full --keys 10000 --requests 20000 --repeats 1 --seconds 1
//
// The suites are:
//
//	headline     common loads, with and without TLS, a replica and the log; --help lists the rows
//	pipelines    SET and GET of 64-byte values, at pipeline depths 1, 16 and 64
//	commands     CPU time and stalls of every data command at three sizes, worst first
//	types        commands and memory per element, for large and small collections
//	offered      open-loop latency at 10, 50 and 80% of the baseline's maximum throughput
//	memory       resident bytes per key: 64-byte values, 8-byte values, with a TTL
//	durability   the cost of persistence, and the time to restart
//	synced       SET under appendfsync always, alone and with a replica
//	defaults     GET and SET with each server's default persistence: only Ember syncs its writes
//	migration    the speed of slot migration and its impact on clients; needs redis-cli
//	replication  the cost of a replica, the speed of a full sync, and the failover time
//	soak         steady overwrites during a rewrite, a backup, a migration and restarts
//
// The number of keys derives from --keys. The suites headline, synced and defaults use a tenth of
// it, a hundredth for values of 4 kB, and a thousandth for values of 100 kB.
//
// The command starts and stops every server itself, on a free loopback port and in a directory
// under TMPDIR. Each is a single-node cluster that owns all slots and has no persistence, unless
// the test needs otherwise. All servers are filled with the same keys first, so every GET is a hit.
//
// The commands suite uses standalone servers. Package bench/internal/commands describes its rows.
//
// The suites headline, synced, defaults, pipelines and types are selections of workloads. The first
// three take their load from valkey-benchmark or redis-benchmark. The others do so only
// without pipelining, and otherwise use package load's generator, because those programs would be
// the bottleneck. The offered suite always uses the generator.
//
// The report has one line for each figure, and compares the last server with the best of the
// others. With --json, it also has the latencies of the workloads.
//
// A shared machine's speed varies from minute to minute. Runs are therefore interleaved (A B A B),
// and each figure is the median of several runs, shown with half their range. Each throughput
// figure comes with the server's CPU time per request. That depends less on other activity on the
// machine, and it still distinguishes servers without pipelining, where the client is the
// bottleneck.
package main
