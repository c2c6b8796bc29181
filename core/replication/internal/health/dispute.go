package health

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/hearing"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// When a member waits for a peer, either may be the sick one, so neither decides. The member calls
// the voters, which time both (package hearing), and it acts only if a majority finds the peer at
// fault.
//
// If only the path between the two fails, the voters find both prompt. A share of the wait
// therefore counts as the peer's delay. The primary begins to count first, and so usually stays.
// After a whole window the member needs no verdict, because a healthy peer would have had one
// first.
//
// A lossy card can stop one stream by chance, so the member waits almost three leases for such a
// verdict. One lease is enough if the peer answers nothing at all, while the voters answer dozens
// of calls promptly.

// unwitnessedShare divides a wait that the voters have not seen. The wait must thus be sixteen
// times the member's slowest round trip to them.
const unwitnessedShare = 8

// Dispute is a member's hearing, with all that a verdict depends on at one time.
type Dispute struct {
	Clock
	Hearing *hearing.Hearing
	Self    wire.NodeID
	Config  *topology.State
	Shard   topology.Shard
	// Others are the nodes that get the calls besides the voters and the in-sync members.
	Others []wire.NodeID
	// Call sends a call. It is nil if the cluster holds no hearings.
	Call func(to wire.NodeID, stamp uint64)
}

// Hold sends the calls of one beat if the member needs a verdict, and otherwise closes its hearing.
// The members get them too, because a peer that answers none is blamed sooner.
func (d Dispute) Hold(needed bool) {
	if !needed {
		d.Hearing.Close()
	} else if d.Call != nil {
		isSelf := func(id wire.NodeID) bool { return id == d.Self }
		nodes := slices.DeleteFunc(slices.Concat(d.Shard.InSync, d.Config.Voters(), d.Others), isSelf)
		d.Hearing.Call(d.Now, d.beat(), nodes, d.Call)
	}
}

// CloseIfOutdated closes a hearing that has lasted a window.
func (d Dispute) CloseIfOutdated() {
	if d.Now >= d.Hearing.Began()+WindowBeats*d.beat() {
		d.Hearing.Close()
	}
}

// WasLate reports whether a voter other than a peer has found the member late.
func (d Dispute) WasLate(peer wire.NodeID) bool {
	return slices.ContainsFunc(d.Config.Voters(), func(voter wire.NodeID) bool {
		found, ok := d.finding(voter, peer)
		return ok && voter != peer && d.isLate(max(found.Own, found.Calls))
	})
}

// Blames reports whether a peer for which the member has waited that many beats is at fault.
func (d Dispute) Blames(peer wire.NodeID, wait int) bool {
	if d.Call == nil || wait >= WindowBeats {
		return true
	}
	unwitnessed := time.Duration(wait) * d.beat() / unwitnessedShare
	isSilent := d.isLate(d.Hearing.Silence(d.Now, peer))
	return d.Config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := d.finding(voter, peer)
		own := max(found.Own, found.Calls)
		isCutOff := isSilent && unwitnessed > faultRatio*own
		blames := isCutOff || d.isAtFault(max(found.Peer, unwitnessed), own)
		return voter == d.Self || (ok && blames)
	})
}

// FindsSlow reports whether the voters themselves have found a peer at fault.
func (d Dispute) FindsSlow(peer wire.NodeID) bool { return d.Call != nil && d.Blames(peer, 0) }

// ReachesVoters reports whether a majority of the voters has answered within the last lease, as far as
// the member can ask them.
func (d Dispute) ReachesVoters() bool {
	return d.Call == nil || d.Config.HasQuorum(func(voter wire.NodeID) bool {
		return voter == d.Self || d.Hearing.Answers(d.Now, voter, d.Lease)
	})
}

// Prefers reports whether the member is at fault, compared with a peer.
func (d Dispute) Prefers(peer wire.NodeID) bool {
	return len(d.Config.Voters()) > 1 && d.Config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := d.finding(voter, peer)
		return voter == peer || (ok && d.isAtFault(found.Own, found.Peer))
	})
}

// OwnStreamsFail reports whether the member is at fault beside a peer, although no call was lost.
func (d Dispute) OwnStreamsFail(peer wire.NodeID) bool {
	return d.Prefers(peer) && d.Config.HasQuorum(func(voter wire.NodeID) bool {
		found, ok := d.finding(voter, peer)
		return ok && found.Calls < d.beat()
	})
}

func (d Dispute) finding(voter, peer wire.NodeID) (hearing.Finding, bool) {
	return d.Hearing.Finding(d.Now, voter, d.Self, peer)
}
