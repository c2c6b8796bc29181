package topology

import "slices"

// Health is one node's view of another's health.
type Health uint8

const (
	// Alive: the node responds or has not been probed yet.
	Alive Health = iota
	// Suspected: the node seems not to respond ("fail?").
	Suspected
	// Failed: the node has been declared dead ("fail").
	Failed
)

// String returns the health in lower case.
func (h Health) String() string {
	if int(h) < len(healthWords) {
		return healthWords[h]
	}
	return "unknown"
}

var healthWords = [...]string{"alive", "suspected", "failed"}

// EndpointType selects the address that redirects and CLUSTER replies give to clients
// (cluster-preferred-endpoint-type).
type EndpointType uint8

const (
	// EndpointIP: the host.
	EndpointIP EndpointType = iota
	// EndpointHostname: the hostname, or "?" if the node announces none.
	EndpointHostname
	// EndpointUnknown: no address; the client keeps using the host that it is connected to.
	EndpointUnknown
)

// MessageCount counts the bus messages of one type.
type MessageCount struct {
	// Type is the name that CLUSTER INFO shows, such as "ping".
	Type string
	// Sent and Received count the messages since the node started.
	Sent, Received uint64
	// Again is set if other types count the same messages, so that the totals must exclude these.
	Again bool
}

// Link is a stream between this node and another.
type Link struct {
	Node NodeID
	// Inbound is set if the other node opened the stream.
	Inbound bool
	// CreatedWall is when it was opened, in Unix milliseconds.
	CreatedWall int64
}

// View is the configuration as one node shows it to clients: the replicated state plus local
// knowledge. A nil function gives the same default for every node: alive, connected, no pending
// ping, never heard from, offset 0.
type View struct {
	State *State
	// Self is the node that shows the view. Invariant: a node of State.
	Self NodeID
	// Health returns this node's view of a node's health.
	Health func(NodeID) Health
	// Connected reports whether this node has a working link to a node. It is never called for
	// Self.
	Connected func(NodeID) bool
	// PingSent returns when the pending ping to a node was sent, in Unix milliseconds, or 0 if
	// there is none.
	PingSent func(NodeID) int64
	// PongReceived returns when a node was last heard from, in Unix milliseconds, or 0 if never.
	PongReceived func(NodeID) int64
	// Offset returns a node's replication offset as far as this node knows it.
	Offset func(NodeID) int64
	// FailureReports returns how many other nodes are known to suspect a node.
	FailureReports func(NodeID) int
	// Links returns the streams to and from other nodes, in the order that CLUSTER LINKS shows
	// them.
	Links func() []Link
	// Intents are the slots that this node's shard has set to IMPORTING but that the source has not
	// opened, sorted by slot. They are local and appear in no State.
	Intents []OpenSlot
	// Wall is the time of the view, in Unix milliseconds.
	Wall int64
	// FullCoverage makes the whole cluster fail while any slot is not served
	// (cluster-require-full-coverage).
	FullCoverage bool
	// Outdated is set if the node may have missed configuration changes and so serves nothing: it
	// has just started, or it is a primary that has long been without a lease.
	Outdated bool
	// FailingOver are the failed primaries that a replica is expected to replace shortly. Their
	// slots still count as served.
	FailingOver []NodeID
	// Unwritable is set on a primary with slots whose data log has failed. It still answers reads,
	// but CLUSTER INFO reports the state fail.
	Unwritable bool
	// FailReason is shown by CLUSTER INFO if it is not empty. It says why the node serves nothing.
	FailReason string
	// Endpoint is the kind of address that clients are given.
	Endpoint EndpointType
	// TLS is set if the client uses TLS and should be given TLS ports.
	TLS bool
	// IPv6 is set if the client has connected over IPv6; see Node.ForClient.
	IPv6 bool
	// Messages are shown by CLUSTER INFO in this order. Zero counts are omitted.
	Messages []MessageCount
	// LinksOverLimit counts the links dropped for exceeding cluster-link-sendbuf-limit.
	LinksOverLimit uint64
	// CachesSlots lets WriteSlots keep a long reply. The View is then not safe for concurrent use.
	CachesSlots bool

	// lastSlots is the last long reply of WriteSlots, or nil.
	lastSlots *slotsReply
}

// Serving reports whether cluster_state is ok. With FullCoverage every slot needs an owner whose
// primary has not failed or is being replaced; without it, one such slot is enough.
//
// Otherwise this is Redis's rule with one exception. Redis also reports the cluster as down on the
// minority side of a partition, because a primary there may have been replaced without knowing it.
// In Ember the primary's lease expires before that can happen, so a node that cannot reach a
// majority keeps serving what it may, unless it is Outdated.
func (v *View) Serving() bool {
	if v.Outdated {
		return false
	}
	served := 0
	for i, owned := range v.State.owned {
		primary := v.State.shards[i].Primary
		if v.health(primary) != Failed || slices.Contains(v.FailingOver, primary) {
			served += int(owned)
		}
	}
	if v.FullCoverage {
		return served == len(v.State.owners)
	}
	return served > 0
}

func (v *View) health(id NodeID) Health {
	if v.Health == nil {
		return Alive
	}
	return v.Health(id)
}

// HasFailed reports whether this node considers a node dead.
func (v *View) HasFailed(id NodeID) bool { return v.health(id) == Failed }

// Reaches reports whether this node has a link to a node and does not consider it dead.
func (v *View) Reaches(id NodeID) bool { return v.health(id) != Failed && v.connected(id) }

// FailureReportsOf returns how many other nodes are known to suspect a node (CLUSTER
// COUNT-FAILURE-REPORTS).
func (v *View) FailureReportsOf(id NodeID) int {
	if v.FailureReports == nil {
		return 0
	}
	return v.FailureReports(id)
}

func (v *View) connected(id NodeID) bool {
	return id == v.Self || v.Connected == nil || v.Connected(id)
}

func (v *View) offset(id NodeID) int64 { return valueOf(v.Offset, id) }

// valueOf calls one of the view's optional functions.
func valueOf(f func(NodeID) int64, id NodeID) int64 {
	if f == nil {
		return 0
	}
	return f(id)
}

// loading reports whether a replica has no usable data yet. Redis infers that from offset 0, but
// here a replica of a shard that was never written to has offset 0 and is in sync.
func (v *View) loading(shard *Shard, id NodeID) bool {
	return id != shard.Primary && v.offset(id) == 0 && !contains(shard.InSync, id)
}

// primaryFirst returns a shard's primary followed by its replicas in ID order.
func primaryFirst(shard *Shard) []NodeID {
	all := append(make([]NodeID, 0, len(shard.Members)), shard.Primary)
	for _, id := range shard.Members {
		if id != shard.Primary {
			all = append(all, id)
		}
	}
	return all
}
