// Package ember is the root of Ember, which is Redis Cluster's coordination as deterministic step
// functions: SWIM failure detection, raft, replication and slot migration. Ember's server loses no
// acknowledged write in a failover, and can replace Redis. A seeded simulator tests the same core
// under faults, and runs your own Go too. This package runs a node of that server inside a Go
// program. It is part of Ember's supported API.
//
// For the rest of Ember, begin here:
//
//   - [github.com/ember-cluster/ember/core] is the node as a step function, without I/O.
//   - [github.com/ember-cluster/ember/sim] simulates step functions on virtual time, under faults.
//     [github.com/ember-cluster/ember/sim/goroutines] does so for ordinary Go.
//   - [github.com/ember-cluster/ember/member] shards your own service, and moves its state.
//     [github.com/ember-cluster/ember/member/replicated] replicates that state, and keeps it on disk.
//   - [github.com/ember-cluster/ember/embertest] gives a test a cluster that fails on demand.
//   - The commands embernode and embersim, in the directory cmd, are the server and the simulator.
//
// The repository's README.md is the introduction, and its directory docs has the manual.
//
// # An embedded node
//
// [Start] runs the node that embernode runs: it listens on real ports, keeps its data in a
// directory and can join any cluster. Use it with any Redis client.
//
// The package also has the basics of Redis Cluster: [KeySlot] hashes a key, a [Topology] says which
// node owns a slot, and [ParseRedirect] turns MOVED and ASK replies into errors.
//
// A node needs a Unix system: on Windows the package builds, but Start returns an error.
//
// A process may run several nodes. A node changes no process-wide state: it handles no signals and
// leaves GOMAXPROCS and the garbage collector alone. Sharing a process has these consequences:
//
//   - A panic in a node ends the program.
//   - A node does not derive a memory limit from its container, and MEMORY PURGE does nothing. Set
//     maxmemory.
//   - The memory and CPU figures of INFO that describe the process include the rest of the program.
//   - Each node checks maxclients against the file limit of the whole process.
//   - The setting loop defaults to net, because the faster epoll would permanently occupy one of
//     the Go scheduler's processors.
//   - With appendonly no, if the snapshot at shutdown fails, Close still stops the node, and
//     returns the error.
//   - CONFIG REWRITE and CONFIG SET logfile fail, and loglevel and log-format have no effect.
package ember
