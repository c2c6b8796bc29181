package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// shape is how the nodes form shards at the start. A count of 0 is open.
type shape struct {
	shards  int
	members int // of each shard, with the primary
}

// parseNodes parses "nodes 9 zones=a,b,c".
func (f *File) parseNodes(words []string) error {
	_, err := f.addNodes(words, false)
	return err
}

// addNodes adds nodes, which are members from the start unless they join later, and returns their names.
func (f *File) addNodes(words []string, joinLater bool, more ...option) (names []string, err error) {
	if len(words) == 0 {
		return nil, errors.New("the number of nodes must come first, as in: nodes 6")
	}
	count, err := between(1, maxNodes)(words[0])
	if err != nil {
		return nil, err
	}
	if len(f.config.Nodes)+count > maxNodes {
		return nil, fmt.Errorf("a run can have at most %d nodes", maxNodes)
	}
	var zones []string
	var files, directives []config.Directive
	var spare bool
	disk := cluster.DefaultConfig(0, 1, 0).Nodes[0].DiskLatency
	options := []option{
		{"zones", into(&zones, parseList)},
		{"zone", into(&zones, parseList)},
		{"config", func(path string) error { files = append(files, f.include(path)); return nil }},
		{"disk-latency", into(&disk, parsePositiveTime)},
	}
	if !joinLater {
		options = append(options,
			option{"shards", into(&f.shape.shards, between(1, maxNodes))},
			option{"replicas", f.setReplicas},
			option{"spare", into(&spare, parseYesNo)})
	}
	err = parseOptions(words[1:], append(options, more...), settingNames(), func(key, value string) bool {
		directives = append(directives, config.Directive{Name: key, Args: []string{value}})
		return isSetting(key)
	})
	if err != nil {
		return nil, err
	}
	node, err := f.configure(append(files, directives...))
	if err != nil {
		return nil, err
	}
	if joinLater && zones == nil {
		zones = f.zones
	}
	node.DiskLatency = disk
	node.Empty = joinLater
	for i := range count {
		node.Number = len(f.config.Nodes) + 1
		if len(zones) > 0 {
			if node.Placement.Zone, err = f.addZone(zones[i%len(zones)]); err != nil {
				return nil, err
			}
		}
		if !joinLater && !spare {
			f.placeable = append(f.placeable, len(f.config.Nodes))
		}
		f.config.Nodes = append(f.config.Nodes, node)
		names = append(names, nodeName(node.Number))
	}
	if count < len(zones) && !joinLater {
		return nil, fmt.Errorf("zone %s would have no node", zones[count])
	}
	return names, nil
}

func (f *File) setReplicas(text string) error {
	replicas, err := between(0, 15)(text)
	f.shape.members = replicas + 1
	return err
}

func parseYesNo(text string) (bool, error) {
	if text != "yes" && text != "no" {
		return false, errors.New("the value must be yes or no")
	}
	return text == "yes", nil
}

func nodeName(number int) string { return "node-" + strconv.Itoa(number) }

// addZone returns the number of a zone, which may be new.
func (f *File) addZone(name string) (int, error) {
	if !slices.Contains(f.zones, name) {
		if name == anyOne || len(f.zones) == maxZones {
			return 0, fmt.Errorf("a run can have at most %d zones, and none can be named %q", maxZones, anyOne)
		}
		f.zones = append(f.zones, name)
	}
	return f.findZone(name)
}

// findZone returns the number of a zone, from 1.
func (f *File) findZone(name string) (int, error) {
	if len(f.zones) == 0 {
		return 0, errors.New("the nodes have no zones: add zones=a,b,c to the line of nodes")
	}
	if !slices.Contains(f.zones, name) {
		return 0, unknown("zone", name, f.zones)
	}
	return 1 + slices.Index(f.zones, name), nil
}

// chooseShape fills in the counts that the file leaves open.
func (f *File) chooseShape() (shape, error) {
	count, policy := len(f.placeable), f.config.Placement
	s := shape{members: cmp.Or(f.shape.members, policy.Members), shards: f.shape.shards}
	if s.shards == 0 && policy.Shards != topology.AutoShards {
		s.shards = policy.Shards
	}
	if f.config.Databases > 0 {
		if s.shards > 1 {
			return s, errors.New("standalone mode has only one shard")
		}
		s.shards = 1
	}
	switch {
	case s.members > 0:
	case s.shards > 0:
		s.members = min(max(count/s.shards, 1), 16)
	case 6 <= count && count < 9: // three shards, as is usual
		s.members = 2
	default:
		s.members = min(max(count, 1), 3)
	}
	s.shards = cmp.Or(s.shards, max(count/s.members, 1))
	if s.shards*s.members > count {
		return s, fmt.Errorf("shards=%d with replicas=%d needs %d nodes that are not spares, but there are %d",
			s.shards, s.members-1, s.shards*s.members, count)
	}
	if f.config.MinInSync > int64(s.members) {
		return s, fmt.Errorf("with min-in-sync=%d and replicas=%d, no write would be accepted", f.config.MinInSync, s.members-1)
	}
	return s, nil
}

// formShards makes the first nodes the primaries, and gives each the next nodes as replicas, from
// zones that its shard does not have yet.
func (f *File) formShards() error {
	s, err := f.chooseShape()
	if err != nil {
		return err
	}
	f.shape = s
	nodes, free := f.config.Nodes, slices.Clone(f.placeable[s.shards:])
	for _, primary := range f.placeable[:s.shards] {
		nodes[primary].Share = 1
		taken := map[int]int{nodes[primary].Placement.Zone: 1}
		for range s.members - 1 {
			// Among the zones that the shard lacks, take the one with the most free nodes, so that
			// the last shards can be spread too.
			left := map[int]int{}
			for _, i := range free {
				left[nodes[i].Placement.Zone]++
			}
			own, zones := nodes[primary].Placement.Zone, len(f.zones)+1
			best := slices.MinFunc(free, func(a, b int) int {
				x, y := nodes[a].Placement.Zone, nodes[b].Placement.Zone
				return cmp.Or(cmp.Compare(taken[x], taken[y]), cmp.Compare(left[y], left[x]),
					cmp.Compare((x-own+zones)%zones, (y-own+zones)%zones))
			})
			nodes[best].Follows = nodes[primary].Number
			taken[nodes[best].Placement.Zone]++
			free = slices.DeleteFunc(free, func(i int) bool { return i == best })
		}
	}
	return nil
}

// parseNetwork parses "network latency=200us between-zones=1ms" and "network between=a,c latency=40ms".
func (f *File) parseNetwork(words []string) error {
	if slices.ContainsFunc(words, func(word string) bool { return keyOf(word) == "between" }) {
		return f.parseDistance(words)
	}
	p := &f.config.Network
	return parseOptions(words, []option{
		{"latency", into(&p.Latency, parseLatency)},
		{"jitter", into(&p.Jitter, parseLatency)},
		{"loss", into(&p.Loss, parseShare)},
		{"bandwidth", into(&p.Bandwidth, f.parseBandwidth)},
		{"crash", into(&f.config.PowerLoss, parsePowerLoss)},
		{"between-zones", func(text string) (err error) {
			if len(f.zones) < 2 {
				return errors.New("the nodes are not in several zones: add zones=a,b,c to the line of nodes")
			}
			f.betweenZones, err = parseLatency(text)
			return err
		}},
	}, []string{"between"}, nil)
}

func parsePowerLoss(text string) (sim.PowerLoss, error) {
	names := []string{sim.PowerLossDrawn: anyOne, sim.PowerLossSilent: "silent", sim.PowerLossReset: "reset"}
	if at := slices.Index(names, text); at >= 0 {
		return sim.PowerLoss(at), nil
	}
	return 0, errors.New("the value must be silent, reset or any")
}

func parseLatency(text string) (time.Duration, error) {
	latency, err := parseTime(text)
	if err == nil && latency > time.Minute {
		err = errors.New("the limit is 1m")
	}
	return latency, err
}

func (f *File) parseBandwidth(text string) (int64, error) {
	speed, err := f.parseSpeed(text)
	if err == nil && speed < 10_000 {
		err = errors.New("the slowest link that can be simulated has 80kbit/s")
	}
	return speed, err
}

func (f *File) parseDistance(words []string) error {
	var zones []string
	var d cluster.Distance
	err := parseOptions(words, []option{{"between", into(&zones, parseList)}, {"latency", into(&d.Latency, parseLatency)}}, nil, nil)
	if err != nil {
		return err
	}
	if len(zones) != 2 || zones[0] == zones[1] || len(words) < 2 {
		return errors.New("between takes two zones and a latency, as in: network between=a,c latency=40ms")
	}
	a, errA := f.findZone(zones[0])
	b, errB := f.findZone(zones[1])
	d.A, d.B = min(a, b), max(a, b)
	if f.hasDistance(d.A, d.B) {
		return errors.New("these zones have a latency already")
	}
	f.config.Distances = append(f.config.Distances, d)
	return cmp.Or(errA, errB)
}

func (f *File) hasDistance(a, b int) bool {
	return slices.ContainsFunc(f.config.Distances, func(d cluster.Distance) bool { return d.A == a && d.B == b })
}

// addDistances gives the latency of between-zones to the zones that have none of their own.
func (f *File) addDistances() {
	for a := 1; a <= len(f.zones) && f.betweenZones > 0; a++ {
		for b := a + 1; b <= len(f.zones); b++ {
			if !f.hasDistance(a, b) {
				f.config.Distances = append(f.config.Distances, cluster.Distance{A: a, B: b, Latency: f.betweenZones})
			}
		}
	}
}
