package tools

import (
	"errors"
	"fmt"
	"iter"
	"net"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
)

// member is a node of a running cluster, as listed by CLUSTER NODES.
type member struct {
	id      string
	address string
	failed  bool
	replica bool
	// disconnected is set if it is suspected or has failed.
	disconnected bool
	slots        slots.Set
	// weight is its relative share of the slots, in thousandths.
	weight int
	// leaving is set if it is being drained.
	leaving bool
}

// String returns the node's address.
func (m *member) String() string { return m.address }

// parseMembers returns the primaries in a CLUSTER NODES reply.
func parseMembers(text, asked string) ([]*member, error) {
	nodes, err := parseAllMembers(text, asked)
	return slices.DeleteFunc(nodes, func(m *member) bool { return m.replica }), err
}

// parseAllMembers returns the nodes in a CLUSTER NODES reply. A node that does not know its own
// address gets asked, the address that the command was sent to.
func parseAllMembers(text, asked string) (members []*member, err error) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 8 {
			return nil, fmt.Errorf("invalid line in CLUSTER NODES: %q", line)
		}
		flags := strings.Split(fields[2], ",")
		m := &member{id: fields[0], weight: weightUnit, failed: slices.Contains(flags, "fail") || slices.Contains(flags, "noaddr")}
		m.replica, m.disconnected = !slices.Contains(flags, "master"), fields[7] == "disconnected"
		m.address, _, _ = strings.Cut(fields[1], "@")
		if host, port, err := splitLast(m.address); err != nil {
			return nil, err
		} else if m.address = net.JoinHostPort(host, port); host == "" {
			m.address = asked
		}
		// skip open slots
		owned := slices.DeleteFunc(fields[8:], func(word string) bool { return strings.HasPrefix(word, "[") })
		if m.slots, err = slots.ParseSet(strings.Join(owned, " ")); err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	return members, nil
}

// migratingSlots yields the slots that a CLUSTER NODES reply shows as MIGRATING, each with the ID
// of its target.
func migratingSlots(text string) iter.Seq2[slots.Slot, string] {
	return func(yield func(slots.Slot, string) bool) {
		for word := range strings.FieldsSeq(text) {
			number, target, found := strings.Cut(strings.Trim(word, "[]"), "->-")
			if slot, err := slots.Parse(number); found && err == nil && !yield(slot, target) {
				return
			}
		}
	}
}

// splitLast splits an address at its last colon, because CLUSTER NODES shows IPv6 addresses without
// brackets.
func splitLast(address string) (host, port string, err error) {
	at := strings.LastIndexByte(address, ':')
	if at < 0 {
		return "", "", fmt.Errorf("invalid address %q", address)
	}
	return strings.Trim(address[:at], "[]"), address[at+1:], nil
}

// findMember finds a node by its ID, a prefix of its ID, or its address.
func findMember(members []*member, name string) (*member, error) {
	if name == "" {
		return nil, errors.New("the node name is empty")
	}
	var found []*member
	for _, m := range members {
		switch {
		case m.id == strings.ToLower(name) || m.address == name:
			return m, nil
		case strings.HasPrefix(m.id, strings.ToLower(name)):
			found = append(found, m)
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("there is no primary %q: use a node ID, an ID prefix, or host:port as shown by CLUSTER NODES", name)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%q is ambiguous: it matches %s and %s", name, found[0].id, found[1].id)
}
