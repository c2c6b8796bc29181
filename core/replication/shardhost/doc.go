// Package shardhost does what every host of a replication.Machine must do besides keeping data. The
// store's node and package member both use it, so a shard fails over alike in either. It is an
// implementation package and no API: its names can change in any release.
//
//	busy.go      signal that the node is alive during a long step
//	hearings.go  carry the calls and probes by which the voters find the member that is at fault
//	streams.go   replace the streams that the network has cut
//	clock.go     drop the lease after the machine was suspended
//	handover.go  hand over only if the voters can commit that, and say when the node may stop
//
// The owner frames the machine's own messages, because the two have different formats.
package shardhost
