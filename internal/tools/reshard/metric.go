package reshard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// metric is a quantity of each slot that `rebalance --by` can spread over the shards.
type metric struct {
	name string
	// fields are the metrics of CLUSTER SLOT-STATS whose sum it is.
	fields []string
	// setting is the word of cluster-slot-stats-enabled that turns those on.
	setting string
	// cumulative is set if the fields are counters, whose increase during a sample is what matters.
	cumulative bool
	// least is the smallest total that says anything about the clients. For load it is well
	// above the time that a node loses when it is preempted in a command.
	least float64
}

var metrics = []*metric{
	{name: "keys", fields: []string{"key-count"}, least: 1},
	{name: "memory", fields: []string{"memory-bytes"}, setting: "mem", least: 1},
	{name: "load", fields: []string{"cpu-usec"}, setting: "cpu", cumulative: true, least: 500_000},
	{name: "traffic", fields: []string{"network-bytes-in", "network-bytes-out"}, setting: "net", cumulative: true, least: 20_000},
}

// findMetric returns nil if there is no metric of that name.
func findMetric(name string) *metric {
	for _, m := range metrics {
		if m.name == name {
			return m
		}
	}
	return nil
}

// usage has two figures for each slot.
type usage struct {
	// cost is the value of the metric.
	cost [slots.Count]float64
	// size is what a migration would copy: bytes if all primaries report them, and otherwise keys.
	size [slots.Count]float64
	// asked is when each primary was asked.
	asked map[*member]time.Time
}

// errShardsChanged means that a measurement is void, because it does not describe one slot map.
var errShardsChanged = errors.New("a failover, a restart or another client's migration has disturbed the measurement")

// measure returns the usage of the members' slots. A cumulative metric takes two readings, sample
// apart.
func (m *metric) measure(
	ctx context.Context, out io.Writer, nodes *remote.Connections, members []*member, sample time.Duration,
) (*usage, error) {
	first, err := m.read(nodes, members)
	if err != nil || !m.cumulative {
		return first, err
	}
	fmt.Fprintf(out, "Measuring the %s for %v.\n", m.name, sample)
	select {
	case <-ctx.Done():
		return nil, errInterrupted
	case <-time.After(sample):
	}
	second, err := m.read(nodes, members)
	if err != nil {
		return nil, err
	}
	for _, node := range members {
		// The nodes are asked one by one, so a slow one changes the length of the others' samples.
		scale := float64(sample) / float64(second.asked[node].Sub(first.asked[node]))
		for slot, ok := node.Slots.Next(0); ok; slot, ok = node.Slots.Next(slot + 1) {
			increase := second.cost[slot] - first.cost[slot]
			if increase < 0 { // as after CONFIG RESETSTAT
				return nil, errShardsChanged
			}
			second.cost[slot] = increase * scale
		}
	}
	return second, nil
}

// read asks each primary for the statistics of its slots.
func (m *metric) read(nodes *remote.Connections, members []*member) (*usage, error) {
	u, knowsBytes := &usage{asked: map[*member]time.Time{}}, true
	var keys [slots.Count]float64
	for _, node := range members {
		if node.Slots.Empty() {
			continue
		}
		u.asked[node] = time.Now()
		replies, err := nodes.Pipeline(node.Address,
			[]string{"CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", fmt.Sprint(slots.Count - 1)}, []string{"INFO", "replication"})
		if err != nil {
			return nil, err
		}
		var listed slots.Set
		for _, row := range replies[0].Array {
			if len(row.Array) != 2 || row.Array[0].Int < 0 || row.Array[0].Int >= slots.Count {
				return nil, fmt.Errorf("%s sent a malformed reply to CLUSTER SLOT-STATS", node)
			}
			slot, stats := slots.Slot(row.Array[0].Int), row.Array[1].Array
			cost, reported := sumOf(stats, m.fields...)
			if !reported {
				return nil, m.explainMissing(node)
			}
			bytes, hasBytes := sumOf(stats, "memory-bytes")
			listed.Add(slot)
			u.cost[slot], u.size[slot] = cost, bytes
			keys[slot], _ = sumOf(stats, "key-count")
			knowsBytes = knowsBytes && hasBytes
		}
		if listed != node.Slots || respclient.InfoField(string(replies[1].Str), "role") != "master" {
			return nil, errShardsChanged
		}
	}
	if !knowsBytes {
		u.size = keys
	}
	return u, nil
}

// sumOf adds up fields of a RESP2 map, and reports whether it has them all.
func sumOf(pairs []resp.Value, fields ...string) (sum float64, ok bool) {
	found := 0
	for i := 0; i+1 < len(pairs); i += 2 {
		if slices.Contains(fields, string(pairs[i].Str)) {
			sum += float64(pairs[i+1].Int)
			found++
		}
	}
	return sum, found == len(fields)
}

// explainMissing returns the error for a node that does not report the metric.
func (m *metric) explainMissing(node *member) error {
	return fmt.Errorf("%s does not measure the %s of slots. Add %s to cluster-slot-stats-enabled on all nodes, or turn on all metrics: "+
		"embernode cli --cluster call %s config set cluster-slot-stats-enabled yes", node, m.name, m.setting, node)
}
