// Package slotload counts the time and the traffic of clients' commands by slot, for CLUSTER
// SLOT-STATS.
//
// A command counts for the slot of its keys. A transaction or a script counts as one command, so
// what it runs is not counted again. The messages to a shard channel's subscribers count for its
// slot. The counts of a slot start at 0 when it joins the node's shard.
//
// Package stopwatch times brief commands as a group. Their slots wait in a [Meter] until that group
// ends, and then each gets the same share of its time as in INFO commandstats.
package slotload
