// Command profile profiles embernode under load, for go tool pprof:
//
//	go run ./bench/profile                       # SET, then GET, 16 pipelined, 1,000,000 keys
//	go run ./bench/profile --pipeline 1 --seconds 20 --command "INCR counter:__rand_int__"
//	go run ./bench/profile --rows '^scripts:' --keys 5000   # rows of the commands suite
//	go tool pprof -top bench/out/SET-cpu.pprof
//
// For each command it writes a CPU profile, NAME-cpu.pprof, and an allocation profile,
// NAME-allocs.pprof. Both cover the same period. With --replica, it also writes
// NAME-replica-cpu.pprof and NAME-replica-allocs.pprof. With --rows, NAME is "rows".
//
// embernode is built with profile-guided optimization (https://go.dev/doc/pgo), which saves 6 to 9%
// of the instructions of most commands. Regenerate its profile after changing or renaming much of
// the hot path. This runs the loads of train.go, which include TLS, scripts and collections, in about
// four minutes:
//
//	go run ./bench/profile --pgo cmd/embernode/default.pgo
package main
