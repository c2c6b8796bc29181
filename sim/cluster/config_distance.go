package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Distance is the latency of the links between two zones, which are numbered from 1.
type Distance struct {
	A, B int
	// Latency is one way. It replaces that of Config.Network.
	Latency time.Duration
}

// distances returns a field for a list such as "1-2:1ms,1-3:40ms".
func distances(key string, value *[]Distance) field {
	return field{key, func() string {
		texts := make([]string, len(*value))
		for i, d := range *value {
			texts[i] = fmt.Sprintf("%d-%d:%v", d.A, d.B, d.Latency)
		}
		return strings.Join(texts, ",")
	}, func(text string) (err error) {
		*value = nil
		for word := range strings.SplitSeq(text, ",") {
			var d Distance
			var latency string
			if _, err := fmt.Sscanf(word, "%d-%d:%s", &d.A, &d.B, &latency); err != nil {
				return fmt.Errorf("%q is not ZONE-ZONE:LATENCY", word)
			}
			d.Latency, err = time.ParseDuration(latency)
			if err != nil {
				return err
			}
			*value = append(*value, d)
		}
		return nil
	}}
}

func (c *Config) validateDistances() error {
	for _, d := range c.Distances {
		profile := c.Network
		profile.Latency = d.Latency
		if err := profile.Check(); err != nil {
			return err
		}
		if min(d.A, d.B) < 1 || d.A == d.B {
			return errors.New("cluster: a distance needs two zones, which are numbered from 1")
		}
	}
	return nil
}

// zoneOf returns the zone of a node, or 0 if it has none.
func (c *Config) zoneOf(index int) int {
	zone := c.Nodes[index].Placement.Zone
	if zone == 0 && c.Zones > 0 {
		return 1 + index%c.Zones
	}
	return max(zone, 0)
}

// addDistances sets the latency of the links between zones.
func (c *Cluster) addDistances() {
	if len(c.Config.Distances) == 0 {
		return
	}
	zones := map[int][]*sim.Host{}
	for i, host := range c.env.Hosts {
		zone := c.Config.zoneOf(i)
		zones[zone] = append(zones[zone], host)
	}
	for _, client := range c.Config.Clients {
		zones[client.Zone] = append(zones[client.Zone], c.World.Host(clientName(client.Number)))
	}
	network, profile := c.World.Network(), c.Config.Network
	for _, d := range c.Config.Distances {
		profile.Latency = d.Latency
		for _, a := range zones[d.A] {
			for _, b := range zones[d.B] {
				network.SetLink(a.Address(), b.Address(), profile)
				network.SetLink(b.Address(), a.Address(), profile)
			}
		}
	}
}

// validateMoves returns an error if a node would lose its distances, which belong to its address.
func (c *Config) validateMoves(plan sim.Plan) error {
	if len(c.Distances) > 0 && slices.ContainsFunc(plan.Faults, func(f sim.Fault) bool { return f.Kind == sim.FaultMove }) {
		return errors.New("cluster: a run with latencies between zones cannot have the fault move")
	}
	return nil
}
