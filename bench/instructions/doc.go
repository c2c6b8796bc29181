// Command instructions counts the CPU instructions that a node executes per command, from the
// request's bytes to the reply's, and its system calls per replicated write:
//
//	go run ./bench/instructions            # fails if a count is well above the accepted one
//	go run ./bench/instructions --accept   # updates bench/instructions/accepted.txt
//	go run ./bench/instructions --misses   # also counts cache misses; three times slower
//	go run ./bench/instructions --only calls --ember ./embernode
//	go run ./bench/instructions --out bench/out
//	callgrind_annotate bench/out/callgrind.out.2   # shows where a GET spends them
//
// Timings vary between runs by more than most changes are worth, especially on a busy machine.
// Instruction counts vary by only one or two, because the node is driven as in a simulation, with
// fixed seeds, under valgrind's callgrind. They may grow by 2%. The accepted counts are for one Go
// version on linux/amd64, with optional CPU features disabled. With another version, the counts are
// shown but not checked.
//
// Four clients each pipeline 16 commands over a thousand 16-byte keys with 64-byte values. A hash
// or sorted set has ten elements, and a large one a thousand. The list has thousands, and a small
// list a few dozen. The rows marked "journal" include encoding the data log's records. Network and
// disk I/O are not counted. The profile for row n of the table is callgrind.out.2n.
//
// System calls are counted with strace, on a real primary and its replica with the log on, while
// one client sends 1,000 SETs one at a time. The Go runtime's sleeps, yields and signals depend on
// time and are left out. Its futex and epoll calls are counted, because they show a message passing
// between goroutines. The figure is the fifth percentile over windows of ten writes, so that timers
// and a busy machine hardly affect it. It may grow by 25 calls or by a fifth, whichever
// is more. Under strace the client may be so slow that each write gets a commit notice of its own.
// The accepted counts include that notice, so keep them if --accept finds lower ones only for that
// reason.
package main
