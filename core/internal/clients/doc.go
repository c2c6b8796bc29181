// Package clients keeps the state of a node's client connections: their unexecuted input, their
// queued transactions, the reasons for which they wait, their pushes, and the memory that all of
// this takes. It executes no command. The node does, and the table asks it to through [Host] when a
// client no longer has to wait.
//
//	client.go       one connection
//	table.go        opening and closing connections, and the current client
//	request.go      a parsed command, and what it does to keys
//	input.go        input that cannot be executed yet
//	transaction.go  commands queued since MULTI
//	waiting.go      holding and resuming clients
//	replies.go      releasing parked replies
//	push.go         messages that are not replies
//	move.go         moving a client of the primary port to the next primary
//	move_table.go   what such a move does to each part of a client's state
//	memory.go       maxmemory-clients
package clients
