// Package stopwatch times commands, for the slow log, INFO and the Budget of a step. Reading the
// clock takes about as long as a small command, so consecutive brief commands are timed as a group
// and share its time equally:
//
//	SET GET GET INCR     KEYS       GET GET
//	└─── a group ───┘ └─ alone ─┘ └─ a group ─┘     one reading at each boundary
//
// A group lies within one window. All time in a window is charged to some command, so work such as
// eviction counts for the command that needed it, or for the group that this command ends. A
// long-running command is timed piece by piece and reported when it ends.
package stopwatch
