// Package server starts the servers that the benchmarks compare, fills them with keys, and reads
// their process statistics. It is an implementation package and no API: its names can change in any
// release.
//
// By default, each server is a single-node cluster on a free loopback port, owns all slots and has
// no persistence.
package server
