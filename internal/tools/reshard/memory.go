package reshard

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// This file keeps a plan within the targets' memory, because a target evicts keys to make room for a
// migration if its policy allows.

const (
	// usableShare is the part of maxmemory that a plan may fill. The rest is for the writes that
	// arrive meanwhile, and for the error of the estimate.
	usableShare = 0.95
	// leastRoom is the part of maxmemory below which a plan leaves room unused. Otherwise each round
	// would fill what the estimate of the last one has left.
	leastRoom = 0.01
	// replicaTimeout is short, because a plan can do without a replica's answer.
	replicaTimeout = 2 * time.Second
)

const memoryAdvice = "raise maxmemory, add a shard, or let the nodes evict keys with --evict"

// shardMemory is the memory of a primary's shard, in bytes.
type shardMemory struct {
	used float64
	// limit is the lowest maxmemory of the members, or 0 if none has one. A replica needs as much as
	// its primary once it is promoted. limitedBy is that member.
	limit     float64
	limitedBy *member
}

// room returns how much a plan may add. It does not count the slots that leave, because they may do
// so only after the others have arrived.
func (m *shardMemory) room() float64 {
	room := usableShare*m.limit - m.used
	if room < leastRoom*m.limit {
		return 0
	}
	return room
}

// memoryMap knows what each slot takes of its shard's memory.
type memoryMap struct {
	bytes [slots.Count]float64
	// evicts is set if a plan need not fit.
	evicts bool
}

func (m *memoryMap) bytesOf(set slots.Set) (sum float64) {
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		sum += m.bytes[slot]
	}
	return sum
}

// fits reports whether a shard can take that many bytes.
func (m *memoryMap) fits(bytes float64, target *member) bool {
	return m.evicts || target.memory.limit == 0 || bytes <= target.memory.room()
}

// readMemory asks the primaries and their replicas for their memory, and sets member.memory.
func (c *resharding) readMemory(out io.Writer, nodes *remote.Connections, primaries []*member) (*memoryMap, error) {
	reply, err := nodes.Call(c.Address(), "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	all, err := parseMembers(string(reply.Str), c.Address())
	if err != nil {
		return nil, err
	}
	dialer := c.Dialer
	dialer.Timeout = replicaTimeout
	replicas := remote.NewConnections(&dialer)
	defer replicas.Close()
	memory := &memoryMap{evicts: c.Evict}
	for _, primary := range primaries {
		if primary.memory, err = memoryOf(nodes, primary); err != nil {
			return nil, err
		}
		memory.divide(primary, slotSizes(nodes, primary))
		for _, replica := range all {
			if replica.Primary == primary.ID && !replica.Failed {
				lowerLimit(out, replicas, primary, replica)
			}
		}
	}
	return memory, nil
}

func memoryOf(nodes *remote.Connections, node *member) (shardMemory, error) {
	reply, err := nodes.Call(node.Address, "INFO", "memory")
	return shardMemory{used: infoNumber(reply, "used_memory"), limit: infoNumber(reply, "maxmemory"), limitedBy: node}, err
}

// infoNumber returns a field of an INFO reply, or 0 if that lacks it.
func infoNumber(info resp.Value, name string) float64 {
	number, _ := strconv.ParseFloat(respclient.InfoField(string(info.Str), name), 64)
	return number
}

// lowerLimit gives a shard the limit of a replica, if that is lower.
func lowerLimit(out io.Writer, nodes *remote.Connections, primary, replica *member) {
	shard := &primary.memory
	switch own, err := memoryOf(nodes, replica); {
	case err != nil:
		fmt.Fprintf(out, "The plan ignores the maxmemory of a replica, because %v.\n", err)
	case own.limit > 0 && (shard.limit == 0 || own.limit < shard.limit):
		shard.limit, shard.limitedBy = own.limit, replica
	}
}

// slotSizes returns the relative sizes of a primary's slots: their bytes, or their keys if an earlier
// release does not report those. It returns nil if the node refuses the command.
func slotSizes(nodes *remote.Connections, primary *member) map[slots.Slot]float64 {
	request := []string{"CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", fmt.Sprint(slots.Count - 1), "WITHMEMORY"}
	reply, err := nodes.Call(primary.Address, request...)
	if err != nil {
		reply, err = nodes.Call(primary.Address, request[:len(request)-1]...)
	}
	if err != nil {
		return nil
	}
	sizes := map[slots.Slot]float64{}
	for _, row := range reply.Array {
		if len(row.Array) != 2 {
			return nil
		}
		size, hasBytes := sumOf(row.Array[1].Array, "memory-bytes")
		if !hasBytes {
			size, _ = sumOf(row.Array[1].Array, "key-count")
		}
		sizes[slots.Slot(row.Array[0].Int)] = size
	}
	return sizes
}

// divide shares a primary's used memory among its slots by their sizes, or equally if those are nil.
func (m *memoryMap) divide(primary *member, sizes map[slots.Slot]float64) {
	owned := primary.Slots
	for slot, ok := owned.Next(0); ok; slot, ok = owned.Next(slot + 1) {
		m.bytes[slot] = sizes[slot]
		if sizes == nil {
			m.bytes[slot] = 1
		}
	}
	scale := primary.memory.used / max(m.bytesOf(owned), 1)
	for slot, ok := owned.Next(0); ok; slot, ok = owned.Next(slot + 1) {
		m.bytes[slot] *= scale
	}
}

// fit lowers the numbers of slots that the members want until the slots fit, and gives the rest to
// members with room. It returns those that lack memory, and how many slots fit nowhere although
// their nodes are to be emptied.
func (m *memoryMap) fit(members []*member, want []int) (full []*member, homeless int) {
	hasRoom := func(node *member) bool { return !slices.Contains(full, node) }
	for {
		target, fitting := m.firstOverflow(transfers(members, want))
		if target == nil {
			break
		}
		if hasRoom(target) {
			full = append(full, target)
		}
		i := slices.Index(members, target)
		excess := want[i] - target.Slots.Len() - fitting
		want[i] -= excess
		if !assign(members, want, excess, hasRoom) {
			// The slots stay with a node that is to be emptied, until the others are settled.
			homeless += excess
			keep(members, want, excess)
		}
	}
	return full, homeless
}

// keep leaves a number of slots with the nodes that are to be emptied.
func keep(members []*member, want []int, count int) {
	for i, node := range slices.Backward(members) {
		if !node.takesSlots() {
			kept := min(count, node.Slots.Len()-want[i])
			want[i] += kept
			count -= kept
		}
	}
}

// firstOverflow returns the first target of a plan that lacks memory, or nil, and how many of its new slots fit.
func (m *memoryMap) firstOverflow(plan []transfer) (target *member, fitting int) {
	var bytes float64
	for _, move := range plan { // the moves to one target are adjacent
		if move.to != target {
			target, fitting, bytes = move.to, 0, 0
		}
		for _, r := range slices.Backward(move.slots.Ranges()) { // as transfers takes them
			for slot := int(r.Last); slot >= int(r.First); slot-- {
				bytes += m.bytes[slot]
				if !m.fits(bytes, target) {
					return target, fitting
				}
				fitting++
			}
		}
	}
	return nil, 0
}

// print shows the memory of each shard before and after a plan, and names the shards that it overfills.
func (m *memoryMap) print(out io.Writer, members []*member, plan []transfer) {
	change := map[*member]float64{}
	for _, move := range plan {
		change[move.from] -= m.bytesOf(move.slots)
		change[move.to] += m.bytesOf(move.slots)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "id\tmemory now\tmemory after\tmaxmemory")
	for _, node := range members {
		limit := "none"
		if node.memory.limit > 0 {
			limit = humanBytes(node.memory.limit)
		}
		fmt.Fprintf(table, "%.8s\t%s\t%s\t%s\n", node.ID, humanBytes(node.memory.used), humanBytes(node.memory.used+change[node]), limit)
	}
	fmt.Fprintln(table)
	_ = table.Flush() // like the other lines of the report
	for _, node := range members {
		shard := &node.memory
		if excess := shard.used + change[node] - shard.limit; shard.limit > 0 && change[node] > 0 && excess > 0 {
			fmt.Fprintf(out, "%s will exceed its maxmemory by about %s. It evicts keys if its policy allows, and else refuses the slots.\n",
				shard.limitedBy, humanBytes(excess))
		}
	}
}

// printFull names the shards whose memory has kept a plan from balancing the cluster.
func printFull(out io.Writer, full []*member) {
	for _, node := range full {
		fmt.Fprintf(out, "%s gets less than its share, to stay below %.0f%% of the maxmemory of %s (%s).\n",
			node, 100*usableShare, node.memory.limitedBy, humanBytes(node.memory.limit))
	}
	if len(full) > 0 {
		fmt.Fprintln(out, "To balance further, "+memoryAdvice+".")
	}
}

func humanBytes(bytes float64) string { return command.HumanBytes(int64(max(bytes, 0))) }

// watchEvictions returns a function that reports the keys that the primaries have evicted since.
func watchEvictions(out io.Writer, cluster *selfRepair) (report func()) {
	read := func(node *member) (float64, error) {
		reply, err := cluster.Call(node.Address, "INFO", "stats")
		return infoNumber(reply, "evicted_keys"), err
	}
	var watched []*member
	before := map[*member]float64{}
	for _, node := range cluster.members {
		if node.Replica || node.Disconnected {
			continue
		}
		if count, err := read(node); err == nil {
			watched = append(watched, node)
			before[node] = count
		}
	}
	return func() {
		for _, node := range watched {
			if count, err := read(node); err == nil && count > before[node] {
				fmt.Fprintf(out, "%s has evicted %.0f keys meanwhile.\n", node, count-before[node])
			}
		}
	}
}
