// Package hearing lets the voters decide which of two members of a shard is at fault.
//
// Silence does not say whose fault it is. If the member with the bad network card went on without
// the other, its death would stop the shard. A member that waits for a peer therefore calls the voters
// at each beat ([Hearing]). While it does, each voter sends probes to the shard's in-sync members, and
// answers the calls with the longest that each member has taken ([Witness]):
//
//	caller ── call, in a datagram ──►  voter  ── probe, on a stream ──► each in-sync member
//	       ◄── the members' delays ──         ◄── the same bytes ─────
//
// A probe takes the path of a write: it fills several packets, travels on a stream and passes the
// member's event loop. That stream carries nothing else, so a probe holds up no other message.
// A healthy voter finds a healthy member prompt whatever the caller's network loses, so one sick machine
// cannot get another blamed by chance.
//
// Safety does not depend on any of this.
package hearing
