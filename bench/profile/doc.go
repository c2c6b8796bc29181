// Command profile profiles embernode under load, for go tool pprof:
//
//	go run ./bench/profile                       # SET, then GET, 16 pipelined, 1,000,000 keys
//	go run ./bench/profile --pipeline 1 --seconds 20 --command "INCR counter:__rand_int__"
//	go tool pprof -top bench/out/SET-cpu.pprof
//
// For each command it writes a CPU profile, NAME-cpu.pprof, and an allocation profile,
// NAME-allocs.pprof. Both cover the same period.
//
// embernode is built with profile-guided optimization (https://go.dev/doc/pgo), which saves 6 to 9%
// of the instructions of most commands. Regenerate its profile after changing or renaming much of
// the hot path:
//
//	for p in 1 16 64; do go run ./bench/profile --pipeline $p --out bench/out/$p; done
//	go run ./bench/profile --seconds 4 --keys 100000 --out bench/out/types \
//		--command "HSET h:__rand_int__ f:__rand_int__ v" \
//		--command "ZADD z __rand_int__ m:__rand_int__" --command "ZRANGE z 0 9" \
//		--command "LPUSH l x" --command "LPOP l" \
//		--command "SADD s:__rand_int__ m:__rand_int__" --command "SISMEMBER s m:__rand_int__"
//	go tool pprof -proto bench/out/*/*-cpu.pprof > cmd/embernode/default.pgo
package main
