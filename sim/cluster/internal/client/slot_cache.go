package client

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/transport"
)

// slotCache is a client's map from slots to nodes, as in go-redis.
type slotCache struct {
	// nodes are the addresses that the client knows.
	nodes []transport.Address
	// owners has, for each slot, an index into nodes plus one, or 0 if the owner is unknown.
	owners [slots.Count]uint16
}

// maxCachedNodes limits the length of slotCache.nodes.
const maxCachedNodes = layout.MaxHosts

// owner returns the cached owner of a slot.
func (c *slotCache) owner(slot slots.Slot) (transport.Address, bool) {
	if c.owners[slot] == 0 {
		return transport.Address{}, false
	}
	return c.nodes[c.owners[slot]-1], true
}

func (c *slotCache) set(slot slots.Slot, owner transport.Address) { c.owners[slot] = c.number(owner) }

// setRange sets the owner of a range of slots, by doubling the part that is already set.
func (c *slotCache) setRange(r slots.Range, owner transport.Address) {
	owners := c.owners[r.First : r.Last+1]
	owners[0] = c.number(owner)
	for done := 1; done < len(owners); done *= 2 {
		copy(owners[done:], owners[:done])
	}
}

// forget removes all entries for an address.
func (c *slotCache) forget(address transport.Address) {
	if gone := uint16(slices.Index(c.nodes, address) + 1); gone > 0 {
		for slot, owner := range c.owners {
			if owner == gone {
				c.owners[slot] = 0
			}
		}
	}
}

// number returns the value in owners for an address.
func (c *slotCache) number(address transport.Address) uint16 {
	i := slices.Index(c.nodes, address)
	if i < 0 {
		i = len(c.nodes)
		if i == maxCachedNodes {
			panic("cluster: a client knows more addresses than there can be nodes")
		}
		c.nodes = append(c.nodes, address)
	}
	return uint16(i + 1)
}

// load replaces the map with a CLUSTER SLOTS reply from source. It returns false, and changes
// nothing, if the reply is malformed.
func (c *slotCache) load(reply *resp.Value, source transport.Address) bool {
	if reply.Kind != resp.KindArray {
		return false
	}
	var owners []facts.SlotOwner
	for i := range reply.Array {
		owner, ok := slotEntry(&reply.Array[i], source)
		if !ok {
			return false
		}
		owners = append(owners, owner)
	}
	clear(c.owners[:])
	for _, owner := range owners {
		c.setRange(owner.Range, owner.Address)
	}
	return true
}

// slotEntry parses [first, last, [endpoint, port, id, metadata], replicas...]. A null endpoint
// means the host of source.
func slotEntry(entry *resp.Value, source transport.Address) (owner facts.SlotOwner, ok bool) {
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
			c.setRange(r, owner)
		}
	}
}

// slotMap returns the cache as a fact.
func (c *slotCache) slotMap() (owners facts.SlotMap) {
	// Runs are long, and comparing a block with itself, shifted by one slot, skips them quickly.
	const block = 64
	uniform := func(from int) bool { return *(*[block]uint16)(c.owners[from:]) == *(*[block]uint16)(c.owners[from+1:]) }
	first := 0
	for slot := 0; slot < slots.Count; slot++ {
		for slot%block == 0 && slot+block < slots.Count && uniform(slot) {
			slot += block
		}
		owner := c.owners[slot]
		if slot+1 < slots.Count && c.owners[slot+1] == owner {
			continue
		}
		if owner > 0 {
			r := slots.Range{First: slots.Slot(first), Last: slots.Slot(slot)}
			owners = owners.Append(facts.SlotOwner{Range: r, Address: c.nodes[owner-1]})
		}
		first = slot + 1
	}
	return owners
}
