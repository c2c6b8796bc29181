package remote

import (
	"iter"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// Member is a node of a running cluster, as listed by CLUSTER NODES.
type Member struct {
	ID       string
	Address  string
	Hostname string
	Failed   bool
	Replica  bool
	// Primary is the ID of a replica's primary.
	Primary string
	// Disconnected is set if it is suspected or has failed.
	Disconnected bool
	Slots        slots.Set
}

// String returns the node's address.
func (m *Member) String() string { return m.Address }

// ParsePrimaries returns the primaries in a CLUSTER NODES reply.
func ParsePrimaries(text, asked string) ([]*Member, error) {
	nodes, err := ParseMembers(text, asked)
	return slices.DeleteFunc(nodes, func(m *Member) bool { return m.Replica }), err
}

// ParseMembers returns the nodes in a CLUSTER NODES reply. A node that does not know its own
// address gets asked, the address that the command was sent to.
func ParseMembers(text, asked string) (members []*Member, err error) {
	nodes, err := respclient.ParseNodes(text)
	for _, n := range nodes {
		members = append(members, &Member{
			ID: n.ID, Address: n.Address(asked), Hostname: n.Hostname, Primary: n.Primary, Slots: n.Slots,
			Failed: n.Has("fail") || n.Has("noaddr"), Replica: !n.Has("master"), Disconnected: !n.Connected,
		})
	}
	return members, err
}

// MigratingSlots yields the slots that a CLUSTER NODES reply shows as MIGRATING, each with the ID
// of its target.
func MigratingSlots(text string) iter.Seq2[slots.Slot, string] {
	return func(yield func(slots.Slot, string) bool) {
		for word := range strings.FieldsSeq(text) {
			number, target, found := strings.Cut(strings.Trim(word, "[]"), "->-")
			if slot, err := slots.Parse(number); found && err == nil && !yield(slot, target) {
				return
			}
		}
	}
}
