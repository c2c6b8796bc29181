// Package durable compares a write of package member, with Options.Durable, to one of hashicorp/raft with
// its BoltDB store. It is a module of its own, so that users of Ember do not depend on those.
//
//	go -C bench/durable test -bench . -benchtime 5s
//
// Both run three members in this process, over unencrypted TCP on loopback, with their directories below
// TMPDIR. Both sync each write before they acknowledge it: raft at two members, and Ember at all three.
package durable
