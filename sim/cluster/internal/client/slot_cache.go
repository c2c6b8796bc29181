package client

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/transport"
)

// slotCache is a client's map from slots to nodes, as in go-redis. An entry overrides those before
// it, and an invalid address means that the owner is unknown.
type slotCache []slotOwner

// slotOwner is the client port of the node that serves some slots.
type slotOwner struct {
	slots.Range
	Address transport.Address
}

// owner returns the cached owner of a slot.
func (c slotCache) owner(slot slots.Slot) (transport.Address, bool) {
	for _, entry := range slices.Backward(c) {
		if entry.First <= slot && slot <= entry.Last {
			return entry.Address, entry.Address.IsValid()
		}
	}
	return transport.Address{}, false
}

func (c *slotCache) set(slot slots.Slot, owner transport.Address) {
	r := slots.Range{First: slot, Last: slot}
	*c = slices.DeleteFunc(*c, func(entry slotOwner) bool { return entry.Range == r })
	*c = append(*c, slotOwner{Range: r, Address: owner})
}

// forget makes the owner unknown for all slots that are cached at an address.
func (c slotCache) forget(address transport.Address) {
	for i := range c {
		if c[i].Address == address {
			c[i].Address = transport.Address{}
		}
	}
}

// load replaces the map with a CLUSTER SLOTS reply from source. It returns false, and changes
// nothing, if the reply is malformed.
func (c *slotCache) load(reply *resp.Value, source transport.Address) bool {
	if reply.Kind != resp.KindArray {
		return false
	}
	var owners []slotOwner
	for i := range reply.Array {
		owner, ok := slotEntry(&reply.Array[i], source)
		if !ok {
			return false
		}
		owners = append(owners, owner)
	}
	*c = owners
	return true
}

// slotEntry parses [first, last, [endpoint, port, id, metadata], replicas...]. A null endpoint
// means the host of source.
func slotEntry(entry *resp.Value, source transport.Address) (owner slotOwner, ok bool) {
	if entry.Kind != resp.KindArray || len(entry.Array) < 3 {
		return owner, false
	}
	low, high, node := &entry.Array[0], &entry.Array[1], &entry.Array[2]
	if low.Kind != resp.KindInteger || high.Kind != resp.KindInteger || node.Kind != resp.KindArray ||
		len(node.Array) < 4 {
		return owner, false
	}
	if low.Int < 0 || high.Int < low.Int || high.Int >= slots.Count {
		return owner, false
	}
	host, err := netip.ParseAddr(cmp.Or(string(node.Array[0].Str), source.Addr().String()))
	owner.Range = slots.Range{First: slots.Slot(low.Int), Last: slots.Slot(high.Int)}
	owner.Address = netip.AddrPortFrom(host, uint16(node.Array[1].Int))
	return owner, err == nil
}

// CacheStart is a client's initial slot map.
type CacheStart string

const (
	CacheEmpty CacheStart = "empty" // no entries: the client asks a random node
	CacheRight CacheStart = "right" // the correct owners
	CacheWrong CacheStart = "wrong" // every slot maps to the node after its owner
)

// CacheStarts has all values of CacheStart.
var CacheStarts = []CacheStart{CacheEmpty, CacheRight, CacheWrong}

// fill initializes the cache, given the initial configuration and all addresses in order.
func (c *slotCache) fill(start CacheStart, state *topology.State, nodes []transport.Address) {
	if start != CacheRight && start != CacheWrong {
		return
	}
	for _, shard := range state.Shards() {
		primary, _ := state.Node(shard.Primary)
		for _, r := range state.SlotsOf(shard.ID).Ranges() {
			owner := netip.AddrPortFrom(netip.MustParseAddr(primary.Host), primary.ClientPort)
			if start == CacheWrong {
				owner = nodes[(slices.Index(nodes, owner)+1)%len(nodes)]
			}
			*c = append(*c, slotOwner{Range: r, Address: owner})
		}
	}
}
