// Package logdriver decides when a node's write-ahead log is synced, when its records are reported
// as written or synced, when old records are removed, and when the log is reopened after a failure.
// The server and the simulator both run it, so the simulator tests the server's decisions. It is an
// implementation package and no API: its names can change in any release.
//
// A Machine has no goroutine, clock or file. Its caller, the driver, tells it what has happened,
// asks Machine.Next what to do, and passes each Report on to the node:
//
//	work     the driver calls
//	Wait     Next again at the returned time, or after the next input
//	Sync     Machine.BeginSync, SyncAndRelease, Machine.EndSync
//	Announce Machine.Announce
//	Recover  Machine.Unwritten, Reopen, Machine.EndReopen
//	Done     nothing more, unless it appends after Machine.Finish
//
// The driver does one piece of work at a time, and may give the Machine any input meanwhile.
// Records that it appends during one sync become durable with the next (group commit). The
// server also lets lazy records wait for the next sync. The simulator syncs them at once, on a disk
// whose syncs can take longer than that wait.
//
// A failed log is reopened only after the driver has told the node of the failure and called
// Machine.Retry. The node would otherwise append at positions that the log has lost.
//
//	working ──error──► failed ──Retry──► reopening, with backoff ──► working (Reopened)
//	                                         └──► Damaged, until the next start
//
// Replies decides which replies to drop after the log has rejected a record.
package logdriver
