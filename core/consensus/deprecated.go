package consensus

import "time"

// PlacesOf returns the raft IDs of a message's sender and receiver.
//
// Deprecated: Use RaftIDsOf.
//
//go:fix inline
func PlacesOf(payload []byte) (from, to uint64, ok bool) { return RaftIDsOf(payload) }

// Appear asks the other voters for the leader.
//
// Deprecated: Use DiscoverLeader.
//
//go:fix inline
func (m *Machine) Appear(now time.Duration) { m.DiscoverLeader(now) }

// Spent returns the highest raft ID that this node has ever had.
//
// Deprecated: Use HighestID.
//
//go:fix inline
func (m *Machine) Spent() uint64 { return m.HighestID() }
