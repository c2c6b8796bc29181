package membership

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// identityCheck detects that another process has this node's ID, which happens when a data
// directory is copied.
//
// The node at the address in the configuration is the original. A node that starts at any other
// address first sends claims to the recorded one, before it sends anything else or registers its
// new address. A node that has moved gets no objection, because its old process has ended, even if
// an unrelated node has the address now. A copy gets an objection and stops.
//
//	the restarted node                the recorded address
//	   ├─── claim: I am n1 ──────────► no answer: the node has moved
//	   ├─── claim: I am n1 ──────────► the node itself: it has not moved
//	   ├─── claim: I am n1 ──────────► a running n1 ─── objection ──► the node is a copy
type identityCheck struct {
	// nonce distinguishes this process from others with the same node ID. Its low byte changes with
	// each claimed address, because a claim may come back late. It is 0 before the first claim.
	nonce uint64
	// claimed is the address being checked. It is invalid if there is none.
	claimed netip.AddrPort
	// claimAt is when the next claim is due.
	claimAt time.Duration
	// claimEnd is when the address counts as vacant if nothing has objected.
	claimEnd time.Duration
	// vacant is the recorded address once no other node was found there.
	vacant netip.AddrPort
	// loopsBack is set if vacant turned out to reach this node itself.
	loopsBack bool
	// reported is an unchecked address that a peer has for this node, other than the recorded one.
	reported netip.AddrPort
	// cleared is the last such address at which no other node was found.
	cleared netip.AddrPort
	// original is the address of the node that this one is a copy of. It is invalid otherwise.
	original netip.AddrPort
	// ip caches the parsed form of host, which is this node's host in the configuration, because
	// each step needs it.
	ip   netip.Addr
	host string
}

const (
	claimInterval = 100 * time.Millisecond
	// claimTime is how long the node waits for an objection. It adds to a moved node's downtime.
	claimTime = 400 * time.Millisecond
)

// DuplicateOf reports whether this node was started from a copy of another running node's log, and if so
// returns the original's bus address. A copy stops.
func (n *Node) DuplicateOf() (first netip.AddrPort, copied bool) {
	return n.identity.original, n.identity.original.IsValid()
}

// recordedAddr returns this node's bus address in the configuration, and whether another node could
// be there. That is false if there is no address, or if the node knows it to be its own.
func (n *Node) recordedAddr() (netip.AddrPort, bool) {
	known, ok := n.state.Node(n.self)
	if n.identity.host != known.Host {
		n.identity.ip, _ = netip.ParseAddr(known.Host)
		n.identity.host = known.Host
	}
	at := netip.AddrPortFrom(n.identity.ip, known.BusPort)
	if !ok || !at.IsValid() || n.join.attempt != nil {
		return at, false
	}
	own := n.options.Announce
	// Announced addresses prove nothing, because the configuration file may have been copied too.
	overridden := n.settings.AnnouncedIP() != "" || n.settings.AnnounceBusPort != 0
	return at, overridden || own.Host != known.Host || own.BusPort != known.BusPort
}

// identityVerified reports whether no address remains to be checked.
func (n *Node) identityVerified() bool {
	at, mustCheck := n.recordedAddr()
	return !n.identity.reported.IsValid() && (!mustCheck || n.identity.vacant == at)
}

// checkReportedAddr schedules a check of an address that a peer has for this node. This catches a
// copy whose original has moved since the copy was made.
func (n *Node) checkReportedAddr(at netip.AddrPort) {
	if known, _ := n.recordedAddr(); at != known && at != n.identity.vacant && at != n.identity.cleared {
		n.identity.reported = at
	}
}

// advanceIdentityCheck sends claims while an address remains to be checked.
func (n *Node) advanceIdentityCheck() {
	if !n.started || n.log.persisted < n.log.bootPosition || n.identity.original.IsValid() {
		return
	}
	at, mustCheck := n.recordedAddr()
	if n.identity.reported.IsValid() {
		at = n.identity.reported
	} else if !mustCheck || n.identity.vacant == at {
		n.identity.claimed = netip.AddrPort{}
		return
	}
	if n.identity.claimed != at {
		n.identity.claimed = at
		n.identity.claimAt = n.at.Now
		n.identity.claimEnd = n.at.Now + claimTime
		if n.identity.nonce == 0 {
			n.identity.nonce = n.options.Random.Uint64() | 1<<8
		}
		n.identity.nonce = n.identity.nonce&^0xff | uint64(byte(n.identity.nonce)+1)
	}
	if n.at.Now >= n.identity.claimEnd {
		n.endClaim(false)
		return
	}
	if n.at.Now >= n.identity.claimAt {
		n.options.Marks.Hit(marks.IdentityClaimed)
		n.identity.claimAt = n.at.Now + claimInterval
		n.sendDiscovery(at, wire.AppendUint64([]byte{byte(identityClaim)}, n.identity.nonce))
	}
}

// endClaim ends a check that found no other node.
func (n *Node) endClaim(loopsBack bool) {
	if n.identity.claimed == n.identity.reported {
		n.identity.cleared = n.identity.reported
		n.identity.reported = netip.AddrPort{}
	} else {
		n.identity.vacant = n.identity.claimed
		n.identity.loopsBack = loopsBack
	}
	n.identity.claimed = netip.AddrPort{}
	n.registration.accurateIn = nil
}

func (c *identityCheck) deadline() time.Duration {
	if !c.claimed.IsValid() {
		return step.Never
	}
	return min(c.claimAt, c.claimEnd)
}

// receiveOwn handles a discovery message with this node's own ID, which is either its own message
// or one from a copy. The error is a *wire.Error.
func (n *Node) receiveOwn(payload []byte, from netip.AddrPort) error {
	r := wire.NewReader(payload)
	kind := discoveryKind(r.Uint8())
	if kind == discoveryRequest || kind == discoveryReply {
		return nil // a seed peer or a reported address led the node to itself
	}
	nonce := r.Uint64()
	if kind != identityClaim && kind != identityObjection {
		r.Fail(wire.Malformed)
	}
	if err := r.Finish(); err != nil {
		return err
	}
	mine, present := nonce>>8 == n.identity.nonce>>8 && nonce != 0, nonce == n.identity.nonce
	switch {
	case kind == identityClaim && mine && present && n.identity.claimed.IsValid():
		n.endClaim(true)
	case kind == identityClaim && !mine && n.canSend:
		n.options.Marks.Hit(marks.IdentityTaken)
		n.sendDiscovery(from, wire.AppendUint64([]byte{byte(identityObjection)}, nonce))
		n.logCopiedIdentity("copy", from)
	case kind == identityObjection && mine && present && n.identity.claimed.IsValid():
		n.identity.original = n.identity.claimed
		n.identity.claimed = netip.AddrPort{}
		n.logCopiedIdentity("first", n.identity.original)
		n.at.Emit(step.Effect{Kind: step.Stop})
	}
	return nil
}

// logCopiedIdentity logs the bus addresses of two nodes with the same ID. other is the log key for
// the other node's address.
func (n *Node) logCopiedIdentity(other string, at netip.AddrPort) {
	own := n.announced()
	host, err := netip.ParseAddr(cmp.Or(own.Host, n.registration.observedHost))
	if err != nil {
		host = netip.IPv4Unspecified()
	}
	n.at.Log(step.LogEvent{
		Event: step.IdentityCopied, Details: []step.LogField{
			{Name: other, Value: at.String()}, {Name: "this", Value: netip.AddrPortFrom(host, own.BusPort).String()},
		},
	})
}
