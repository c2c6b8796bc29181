// Package redis models Redis commands so that package [checker] can check histories of them. It
// covers strings with expiry, hashes, lists, sets, sorted sets, streams with consumer groups,
// blocking commands and transactions. For a command or an option that it lacks, such as a score
// that is no integer, [Check] reports an error. It is part of Ember's supported API.
//
//	options := checker.Options{MaxClockError: time.Millisecond}
//	report := redis.Check(redis.Resolve(history, applied), options)
//
// A transaction takes effect at one instant. If it watched keys and EXEC ran it, the values that it
// read must still have been current at that instant.
//
// Unknown outcomes make the search explode on illegal histories, so first resolve them from the
// servers' logs with [Resolve]. Resolving only rules out orders in which an operation takes effect
// although it never did, or later than it did. It cannot hide a violation if the log is complete,
// which [Unlogged] checks.
//
// Expiry depends on the servers' clocks, which are assumed to be within Options.MaxClockError of
// the clock that timed the history. The model keeps each deadline as an interval and narrows it
// with every reply that depends on it. It therefore accepts every history that such clocks allow,
// and any history that it accepts wrongly is off by at most twice that error.
package redis
