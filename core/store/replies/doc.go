// Package replies buffers the output to clients and sends it in command order. It is an
// implementation package and no API: its names can change in any release.
//
//	command ──► Writer ──► Flush ──┬── may be sent now ─────────────────► Reply effect
//	deferred reply ──► Promise ────┤                                          ▲
//	message, invalidation ──► Push ┴── Queue: parked, oldest first ────── Release
//
// A reply or push is parked if it is not complete yet, if it reveals a write that is not committed,
// if it reveals a read that is not yet confirmed to be current, or if earlier output to the same
// client is parked.
package replies
