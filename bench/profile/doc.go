// Command profile profiles embernode under load, for go tool pprof:
//
//	go run ./bench/profile                       # SET, then GET, 16 pipelined, 1,000,000 keys
//	go run ./bench/profile --pipeline 1 --seconds 20 --command "INCR counter:__rand_int__"
//	go tool pprof -top bench/out/SET-cpu.pprof
//
// For each command it writes a CPU profile, NAME-cpu.pprof, and an allocation profile,
// NAME-allocs.pprof. Both cover the same period. With --replica, it also writes
// NAME-replica-cpu.pprof and NAME-replica-allocs.pprof.
//
// embernode is built with profile-guided optimization (https://go.dev/doc/pgo), which saves 6 to 9%
// of the instructions of most commands. Regenerate its profile after changing or renaming much of
// the hot path. This takes about three minutes, besides building the node:
//
//	rm -rf bench/out && go build -o bench/out/embernode ./cmd/embernode
//	train() { out=$1; shift; go run ./bench/profile --ember bench/out/embernode --out bench/out/$out "$@"; }
//	for p in 1 16 64; do train $p --pipeline $p; done
//	for p in 1 16; do train replica-$p --replica --keys 100000 --seconds 5 --pipeline $p; done
//	train replica-one --replica --keys 100000 --seconds 5 --pipeline 1 --connections 1
//	train replica-4k --replica --keys 10000 --seconds 4 --pipeline 1 --value-size 4000
//	train 100k --keys 1000 --seconds 4 --pipeline 1 --value-size 100000
//	train types --keys 100000 --seconds 4 \
//		--command "HSET h:__rand_int__ f:__rand_int__ v" \
//		--command "ZADD z __rand_int__ m:__rand_int__" --command "ZRANGE z 0 9" \
//		--command "LPUSH l x" --command "LPOP l" --command "XADD x * f __rand_int__" \
//		--command "SADD s:__rand_int__ m:__rand_int__" --command "SISMEMBER s m:__rand_int__"
//	go tool pprof -proto bench/out/*/*-cpu.pprof > cmd/embernode/default.pgo
package main
