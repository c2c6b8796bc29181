package simfile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/random"
)

// anyOne stands for a node or a zone that the seed draws.
const anyOne = "any"

// A target is the hosts that a line names. The seed draws one of its choices.
type target struct {
	choices [][]string
	// hasRole is set if a name stands for whichever node has a role when the line is played.
	hasRole bool
	// isZones is set if the line names zones.
	isZones bool
}

func (t *target) draw(source *random.Stream) []string {
	if len(t.choices) == 0 {
		return nil
	}
	return t.choices[source.IntN(len(t.choices))]
}

// most returns the largest number of hosts in a choice.
func (t *target) most() (count int) {
	for _, choice := range t.choices {
		count = max(count, len(choice))
	}
	return count
}

// parseHosts parses a list of hosts and roles, or "all", "any" or "clients".
func (f *File) parseHosts(text string) (t target, err error) {
	nodes, clients := f.nodeNames(), f.clientNames()
	switch text {
	case "all":
		return target{choices: [][]string{nodes}}, nil
	case "clients":
		return target{choices: [][]string{clients}}, nil
	case anyOne:
		return target{choices: slices.Collect(slices.Chunk(nodes, 1))}, nil
	}
	names, err := parseList(text)
	if err != nil {
		return t, err
	}
	for i, name := range names {
		if name == "primary" || name == "replica" {
			name += "-1"
		}
		kind, number, _ := strings.Cut(name, "-")
		isRole := slices.Contains([]string{"primary", "replica", "shard"}, kind)
		if isRole {
			primary, exists := f.firstPrimaryOf(number)
			if !exists {
				return t, fmt.Errorf("there is no shard %s", number)
			}
			names[i] = kind + "-" + strconv.Itoa(primary)
		}
		switch {
		case slices.Contains(names[:i], names[i]):
			return t, fmt.Errorf("%s is named twice", name)
		case slices.Contains(nodes, name), slices.Contains(clients, name):
		case isRole, name == "leader":
			t.hasRole = true
		case kind == "node" || kind == "client":
			return t, fmt.Errorf("there is no %s: the run has %d nodes and %d clients", name, len(nodes), len(clients))
		case slices.Contains(f.zones, name):
			return t, fmt.Errorf("%s is a zone: write zone=%[1]s", name)
		default:
			known := []string{"node-1", "primary", "replica", "primary-1", "replica-1", "shard-1", "leader", "all", anyOne}
			return t, unknown("host", name, known)
		}
	}
	t.choices = [][]string{names}
	return t, nil
}

// firstPrimaryOf returns the number of the node that is a shard's primary at the start. A file
// numbers the shards as the report does, but the roles of a saved run name a shard by a member.
func (f *File) firstPrimaryOf(shard string) (node int, exists bool) {
	shards := 0
	for _, n := range f.config.Nodes {
		if n.Share == 0 {
			continue
		}
		shards++
		if strconv.Itoa(shards) == shard {
			return n.Number, true
		}
	}
	return 0, false
}

// parseZones parses a list of zones, or "any". A network fault also includes the zones' clients.
func (f *File) parseZones(text string, withClients bool) (t target, err error) {
	t.isZones = true
	if text == anyOne && len(f.zones) > 0 {
		for zone := range f.zones {
			t.choices = append(t.choices, f.hostsIn(zone+1, withClients))
		}
		return t, nil
	}
	names, err := parseList(text)
	if err != nil {
		return t, err
	}
	var hosts []string
	for i, name := range names {
		zone, err := f.findZone(name)
		if err != nil {
			return t, err
		}
		if slices.Contains(names[:i], name) {
			return t, errors.New("a zone is named twice")
		}
		hosts = append(hosts, f.hostsIn(zone, withClients)...)
	}
	t.choices = [][]string{hosts}
	return t, nil
}

func (f *File) hostsIn(zone int, withClients bool) (hosts []string) {
	for _, node := range f.config.Nodes {
		if node.Placement.Zone == zone {
			hosts = append(hosts, nodeName(node.Number))
		}
	}
	for _, client := range f.config.Clients {
		if client.Zone == zone && withClients {
			hosts = append(hosts, clientName(client.Number))
		}
	}
	return hosts
}

func (f *File) nodeNames() (names []string) {
	for _, node := range f.config.Nodes {
		names = append(names, nodeName(node.Number))
	}
	return names
}

func (f *File) clientNames() (names []string) {
	for _, client := range f.config.Clients {
		names = append(names, clientName(client.Number))
	}
	return names
}
