// Package server starts the servers that the benchmarks compare, fills them with keys, and reads
// their process statistics. It is an implementation package: its exported names keep working, but
// new programs should not use them.
//
// By default, each server is a single-node cluster on a free loopback port, owns all slots and has
// no persistence.
package server
