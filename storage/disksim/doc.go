// Package disksim is an in-memory storage.Directory for the simulator. It can crash and fail, and
// it draws every choice from a seeded random stream, so runs are exactly reproducible. It is an
// implementation package and no API: its names can change in any release.
//
// Each file and the directory have two states: the visible one, which the process sees, and the
// durable one. An ordered list of unsynced operations leads from the durable state to the visible
// one:
//
//	             Append, Truncate, Reserve             Sync
//	visible  ◄──────────────┬───────────► unsynced ─────────────► durable
//	                        │                 │  any part of it      ▲
//	                        │                 └──────────────────────┤
//	visible  ◄──────────────┼────────────────── Crash ◄──────────────┘
//
// Crash replaces the visible state with the durable state plus a random part of the unsynced
// operations:
//
//   - none of them, as after a power loss;
//   - all of them, as if only the process had died;
//   - a prefix, torn at any byte; or
//   - an arbitrary subset. Each directory operation survives independently, except that it is lost
//     if an earlier one on the same name is. Each written sector independently holds the new data,
//     the old data or garbage.
//
// POSIX allows all of these, and real file systems produce them (Pillai et al., "All File Systems
// Are Not Created Equal", OSDI 2014). SetAtomicSectors rules out garbage, and tears within a
// sector.
//
// CrashAt is the deterministic form: it keeps a prefix of the operations, torn at a given byte.
// Calling it on clones of a disk for each of the CrashPoints visits every state that a crash can
// leave on a file system that preserves order.
//
// Files are sparse: a hole costs no memory, and a sync costs only what was written since the last.
//
// Faults stay in effect until they are changed; SetFaults(Faults{}) ends them all.
package disksim
