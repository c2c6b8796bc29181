package reshard

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/tools/remote"
)

// member is a node, with what the command line says about it.
type member struct {
	remote.Member
	// weight is its relative share of the slots, in thousandths.
	weight int
	// leaving is set if it is being drained.
	leaving bool
	// memory is set for a primary by resharding.readMemory.
	memory shardMemory
}

// parseMembers returns the nodes in a CLUSTER NODES reply, each with the default weight.
func parseMembers(text, asked string) (members []*member, err error) {
	listed, err := remote.ParseMembers(text, asked)
	for _, m := range listed {
		members = append(members, &member{Member: *m, weight: weightUnit})
	}
	return members, err
}

// parsePrimaries is parseMembers without the replicas.
func parsePrimaries(text, asked string) ([]*member, error) {
	members, err := parseMembers(text, asked)
	return slices.DeleteFunc(members, func(m *member) bool { return m.Replica }), err
}

func (m *member) takesSlots() bool { return !m.leaving && m.weight > 0 }

func (m *member) isSpare() bool { return !m.Replica && m.Slots.Empty() }

// hasHostname reports whether a name is the node's host name or its first label, as a pod's name is.
// The node's port may follow.
func (m *member) hasHostname(name string) bool {
	_, port, _ := net.SplitHostPort(m.Address)
	name = strings.TrimSuffix(name, ":"+port)
	label, _, _ := strings.Cut(m.Hostname, ".")
	return name != "" && (strings.EqualFold(name, m.Hostname) || strings.EqualFold(name, label))
}

// findMember finds a node by its ID, a prefix of its ID, its address or its host name.
func findMember(members []*member, name string) (*member, error) {
	if name == "" {
		return nil, errors.New("the node name is empty")
	}
	var found []*member
	for _, m := range members {
		switch {
		case m.ID == strings.ToLower(name) || m.Address == name:
			return m, nil
		case strings.HasPrefix(m.ID, strings.ToLower(name)), m.hasHostname(name):
			found = append(found, m)
		}
	}
	switch len(found) {
	case 0:
		kind := "primary"
		if slices.ContainsFunc(members, func(m *member) bool { return m.Replica }) {
			kind = "node"
		}
		return nil, fmt.Errorf("there is no %s %q: use a node ID, an ID prefix, or host:port as shown by CLUSTER NODES", kind, name)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%q is ambiguous: it matches %s and %s", name, found[0].ID, found[1].ID)
}
