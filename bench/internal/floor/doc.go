// Command floor does only what a replicated write must do, which bounds the speed of any server
// that waits for its replica:
//
//	go run ./bench/internal/floor --port 7001 --dir replica &
//	go run ./bench/internal/floor --port 7000 --dir primary --replica 7001 &
//	valkey-benchmark -p 7000 -c 1 -t set
//
// The primary reads a request, sends it to the replica and appends it to a file. The replica
// appends it to its own file and acknowledges it. The primary then replies OK. Neither executes the
// request or syncs its file, because under appendfsync everysec no write waits for a sync.
//
// Each process has one thread that waits in epoll and bypasses Go's scheduler. A write from a
// single client takes seven system calls on the primary and four on the replica. Sockets are
// blocking, so the program suits only clients that read their replies. It needs Linux.
package main
