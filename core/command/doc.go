// Package command implements the Redis commands. Each has a Spec, which holds its name, arity,
// flags, key positions and documentation, and the function that runs it. It is an implementation
// package: its exported names keep working, but new programs should not use them.
//
// A node takes a command through three stages, and adds its own checks between them:
//
//	args ──► Resolve ──► KeyPositions ──► Spec.Run(Context) ──► reply
//	            │             │              ├─ Context.Apply ───► node.Apply
//	            │             │              └─ Context.Propose ─► node.Propose (replies later)
//	            │             └─ slot not served here: MOVED, ASK, …
//	            └─ unknown command or wrong arity: Refusal
//
// A command reads the keyspace directly, but changes it only by applying mutations. A mutation
// holds the result that the primary computed, so INCR becomes a Set, and EXPIRE an absolute time.
// When a command finds an expired key, it first deletes the key with a separate mutation.
//
// Replies, error messages, flags and key specifications match Redis 7.2. The data-driven tests in
// testdata/redis were recorded from a Redis server, and go test replays them. Prose for humans
// (HELP, summaries) is Ember's own.
//
// All arithmetic gives identical results on every architecture, including INCRBYFLOAT
// (extended.go). DUMP payloads use Redis's RDB format (package rdb).
//
// To add a command, add its Spec to one of the lists that table.go names. If it takes keys, add an
// example to key_examples_test.go. If it can do more work than its arguments and reply show, charge
// for that work (work.go). If it needs more of the node, extend the interface in node.go.
//
// Sources: the Redis command reference and, where that is silent, the behaviour of Redis 7.0.15 and
// 7.2.
package command
