package topology

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Policy holds the counts that a cluster maintains by itself. They are stored as cluster-wide
// settings. The zero value leaves shards and replicas to the operator.
type Policy struct {
	// Shards is the number of shards with slots, AutoShards, or 0 if the operator assigns slots. It
	// has no effect unless Members is set.
	Shards int
	// Members is the number of nodes in a shard, counting the primary, or 0 if the operator assigns
	// replicas.
	Members int
	// Voters is the number of raft voters, or 0 for the default of ChooseVoters.
	Voters int
}

// AutoShards asks for as many shards as there are nodes for.
const AutoShards = MaxShards

// maxReplicas is the highest replica count, which is also the limit of min-replicas-to-write.
const maxReplicas = 15

// The names of a Policy's settings, which are also those of the flags.
const (
	shardsSetting   = "cluster-shards"
	replicasSetting = "cluster-replicas"
	votersSetting   = "cluster-voters"
)

// Policy returns the cluster's policy.
func (s *State) Policy() (p Policy) {
	for _, set := range s.settings {
		if !set.isShared() {
			_ = p.Set(set.Name, set.Value) // other settings are no concern of the policy
		}
	}
	return p
}

// slotsSetting is "manual" under ManualSlots.
const slotsSetting = "cluster-slots"

// ManualSlots reports whether the operator decides how many slots each shard has. Self-repair then
// migrates slots only to fill a new shard or to dissolve one.
func (s *State) ManualSlots() bool {
	value, _ := s.Setting(slotsSetting)
	return value == "manual"
}

// SetManualSlots returns the command that changes ManualSlots.
func SetManualSlots(manual bool) SetSetting {
	if manual {
		return SetSetting{Name: slotsSetting, Value: "manual"}
	}
	return SetSetting{Name: slotsSetting}
}

// evictSetting is "yes" while the operator allows evictions for migrations.
const evictSetting = "cluster-evict"

// EvictsForSlots reports whether a node may evict its keys to make room for slots. If self-repair places
// the slots, it needs the operator's consent. Otherwise an operator has asked for each migration.
func (s *State) EvictsForSlots() bool { return s.EvictionAllowed() || s.Policy().Shards == 0 }

// EvictionAllowed reports whether the operator has given that consent.
func (s *State) EvictionAllowed() bool {
	value, _ := s.Setting(evictSetting)
	return value == "yes"
}

// AllowEviction returns the command that changes EvictionAllowed.
func AllowEviction(allowed bool) SetSetting {
	if allowed {
		return SetSetting{Name: evictSetting, Value: "yes"}
	}
	return SetSetting{Name: evictSetting}
}

var errNotInPolicy = errors.New("no such count")

// Set parses the value of cluster-shards, cluster-replicas or cluster-voters. It leaves the policy
// unchanged if it returns an error.
func (p *Policy) Set(name, value string) error {
	value = strings.ToLower(value)
	count, err := strconv.Atoi(value)
	if err != nil {
		count = -1
	}
	switch name {
	case shardsSetting:
		switch {
		case value == "auto":
			count = AutoShards
		case value == "manual":
			count = 0
		case count < 1 || count >= AutoShards:
			return fmt.Errorf("argument must be 'manual', 'auto' or between 1 and %d", AutoShards-1)
		}
		p.Shards = count
	case replicasSetting:
		if value != "manual" && (count < 0 || count > maxReplicas) {
			return fmt.Errorf("argument must be 'manual' or between 0 and %d", maxReplicas)
		}
		p.Members = count + 1
	case votersSetting:
		if value != "auto" && (count%2 != 1 || count > MaxVoters) {
			return errors.New("argument must be 'auto', 1, 3, 5 or 7")
		}
		p.Voters = max(count, 0)
	default:
		return errNotInPolicy
	}
	return nil
}

// Settings returns the counts of shards, replicas and voters, in the form that Set accepts.
func (p Policy) Settings() []Setting {
	all := []Setting{{shardsSetting, "manual"}, {replicasSetting, "manual"}, {votersSetting, "auto"}}
	if p.Shards == AutoShards {
		all[0].Value = "auto"
	} else if p.Shards != 0 {
		all[0].Value = strconv.Itoa(p.Shards)
	}
	if p.Members != 0 {
		all[1].Value = strconv.Itoa(p.Members - 1)
	}
	if p.Voters != 0 {
		all[2].Value = strconv.Itoa(p.Voters)
	}
	return all
}

// Check returns an error if a count is out of range, or if Shards is set without Members.
func (p Policy) Check() error {
	var parsed Policy
	for _, set := range p.Settings() {
		if err := parsed.Set(set.Name, set.Value); err != nil {
			return fmt.Errorf("%s: %w", set.Name, err)
		}
	}
	if p.Shards != 0 && p.Members == 0 {
		return errors.New("a shard count needs a replica count, which may be 0")
	}
	return nil
}

// Domain is a failure domain: a zone, or the host of nodes that have no zone.
type Domain struct{ Zone, Host string }

// Domain returns the node's failure domain.
func (n *Node) Domain() Domain {
	if n.Zone != "" {
		return Domain{Zone: n.Zone}
	}
	return Domain{Host: n.Host}
}

// String returns words such as "zone a" or "host 10.0.0.1".
func (d Domain) String() string {
	if d.Zone != "" {
		return "zone " + d.Zone
	}
	return "host " + d.Host
}

// Successor returns the node that has taken the place of a failed one: the only live member that
// announces the same client ports and the same hostname or, if both have none, the same IP address.
// It usually is the same machine with an empty disk. Of several that share a hostname, it is the
// one that also has the same IP address. If that does not decide it, Successor returns one and
// false.
func (s *State) Successor(id NodeID, health func(NodeID) Health) (successor NodeID, ok bool) {
	failed, member := s.Node(id)
	if !member || health(id) != Failed || failed.Host == UnknownHost {
		return successor, false
	}
	var namesakes, atAddress []NodeID
	for i := range s.nodes {
		n := &s.nodes[i]
		if n.ClientPort == failed.ClientPort && n.TLSPort == failed.TLSPort &&
			cmp.Or(n.Hostname, n.Host) == cmp.Or(failed.Hostname, failed.Host) && health(n.ID) != Failed {
			namesakes = append(namesakes, n.ID)
			if n.Host == failed.Host {
				atAddress = append(atAddress, n.ID)
			}
		}
	}
	if len(atAddress) > 0 {
		namesakes = atAddress
	}
	if len(namesakes) == 0 {
		return successor, false
	}
	return namesakes[0], len(namesakes) == 1
}
