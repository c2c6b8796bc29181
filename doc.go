// Package ember runs an Ember node inside a Go program. The node is the one that embernode runs: it
// listens on real ports, keeps its data in a directory and can join any cluster. Use it with any
// Redis client. It is part of Ember's supported API.
//
// The package also has the basics of Redis Cluster: [KeySlot] hashes a key, a [Topology] says which
// node owns a slot, and [ParseRedirect] turns MOVED and ASK replies into errors. For tests, see
// package embertest.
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
//   - CONFIG REWRITE and CONFIG SET logfile fail, and loglevel and log-format have no effect.
package ember
