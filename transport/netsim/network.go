package netsim

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// A Scheduler is the event queue that drives a network.
type Scheduler interface {
	// Now returns the virtual time.
	Now() time.Duration
	// Schedule queues d and passes it to Deliver at the given time, which is not before Now.
	// Deliveries with equal times run in the order in which they were scheduled.
	Schedule(at time.Duration, d Delivery)
}

// A Network is a set of hosts, the links between them and their streams. It is not safe for
// concurrent use.
type Network struct {
	scheduler Scheduler
	seed      uint64
	profile   Profile       // for links without their own profile
	streams   StreamProfile // for all streams

	sockets   []socket  // every address that was ever attached
	hosts     []*host   // every IP address that was ever seen, by index
	directory directory // maps an address to its socket, and an IP address with port 0 to its host

	events         []event // indexed by Delivery
	pending        int     // events in use
	freeEvent      uint32  // head of the free list; 0 if empty
	connections    []connection
	freeConnection int32 // head of the free list; -1 if empty

	conditions    []*imposed // in the order in which they were imposed
	nextCondition ConditionID
	exempt        hostSet // links among these hosts ignore conditions

	counters Counters
	sentAt   time.Duration // see SentAt
}

// Counters holds a network's statistics. Lost, Duplicated, Reordered, Corrupted and Undelivered
// count datagrams.
type Counters struct {
	Datagrams   uint64 // datagrams sent
	Lost        uint64 // dropped by random loss, a full queue or a cut
	Duplicated  uint64 // delivered twice
	Reordered   uint64 // delayed so that later ones can overtake them
	Corrupted   uint64 // delivered with flipped bits
	Undelivered uint64 // sent to an address without a listener
	Streams     uint64 // calls to OpenStream
	Resets      uint64 // streams that ended other than by an orderly close or a refusal
}

// A host is one IP address.
type host struct {
	address netip.Addr
	index   int32
	links   []*link // by destination index; nil until first used
	silent  bool    // powered off, so it does not even refuse connections
	tcp     bool    // see UseTCP
	// connectTimeout is the argument of SetConnectTimeout, or 0.
	connectTimeout time.Duration
	ephemeral      uint16 // source port of the last stream that it opened
}

// A socket is one address. It outlives the endpoints that are attached to it in turn.
type socket struct {
	address  transport.Address
	host     int32
	endpoint *Endpoint // nil if nothing is listening
}

// New returns a network without hosts. All of its randomness comes from seed.
func New(s Scheduler, seed uint64) *Network {
	return &Network{
		scheduler: s, seed: seed, profile: DefaultProfile(), streams: DefaultStreamProfile(),
		events:         make([]event, 1), // index 0 means none
		freeConnection: -1,
	}
}

// SetProfile sets the profile of every link that has none of its own.
func (n *Network) SetProfile(p Profile) {
	n.profile = p
	for _, h := range n.hosts {
		for _, l := range h.links {
			if l != nil && !l.own {
				n.updateLink(l, p)
			}
		}
	}
}

// SetLink sets the profile of the link from one host to another, in that direction only.
func (n *Network) SetLink(from, to netip.Addr, p Profile) {
	l := n.link(n.host(from).index, n.host(to).index)
	l.own = true
	n.updateLink(l, p)
}

// SetStreams sets how streams behave from now on.
func (n *Network) SetStreams(p StreamProfile) { n.streams = p }

// Pending returns the number of outstanding deliveries, including those that clogged links hold.
func (n *Network) Pending() int { return n.pending }

// Counters returns the statistics so far.
func (n *Network) Counters() Counters { return n.counters }

// Host returns the index of the host with an IP address, as used by Arrive. Indexes start at 0 and
// follow the order in which addresses are first seen, here or by Attach.
func (n *Network) Host(address netip.Addr) int { return int(n.host(address).index) }

// Attach makes a receiver listen at an address until the returned endpoint is closed. It panics if
// the address is invalid or in use.
func (n *Network) Attach(address transport.Address, r transport.Receiver) *Endpoint {
	if !address.IsValid() || address.Port() == 0 || r == nil {
		panic(fmt.Sprintf("netsim: cannot attach %v", address))
	}
	number := n.directory.find(address)
	if number < 0 {
		number = int32(len(n.sockets))
		n.sockets = append(n.sockets, socket{address: address, host: n.host(address.Addr()).index})
		n.directory.add(address, number)
	}
	s := &n.sockets[number]
	if s.endpoint != nil {
		panic(fmt.Sprintf("netsim: %v is in use", address))
	}
	s.endpoint = &Endpoint{network: n, address: address, socket: number, host: s.host, receiver: r}
	return s.endpoint
}

// host returns the host with an IP address, creating it on first use.
func (n *Network) host(address netip.Addr) *host {
	key := netip.AddrPortFrom(address, 0)
	if number := n.directory.find(key); number >= 0 {
		return n.hosts[number]
	}
	h := &host{address: address, index: int32(len(n.hosts)), ephemeral: firstEphemeral}
	n.hosts = append(n.hosts, h)
	n.directory.add(key, h.index)
	return h
}

// Crash removes all endpoints of a host without notifying their receivers. If silent is set, the
// host behaves as if powered off, and peers find out only by timeout. Otherwise its operating
// system resets its streams, or closes them after UseTCP. The caller must Discard the host's
// deliveries that have arrived but not been received.
func (n *Network) Crash(address netip.Addr, silent bool) {
	h := n.host(address)
	h.silent = silent
	for i := range n.sockets {
		if s := &n.sockets[i]; s.host == h.index && s.endpoint != nil {
			s.endpoint.closed = true
			s.endpoint = nil
		}
	}
	n.abandonStreams(h.index, silent)
}

// PowerOn makes a host respond again after a silent Crash.
func (n *Network) PowerOn(address netip.Addr) {
	h := n.host(address)
	h.silent, h.tcp = false, false
	h.connectTimeout = 0
}
