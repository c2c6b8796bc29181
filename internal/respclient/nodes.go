package respclient

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
)

// Node is a line of CLUSTER NODES.
type Node struct {
	ID string
	// Host is empty if the node does not know its own address.
	Host, Port, Hostname string
	// BusPort is 0 if the line has none.
	BusPort uint16
	Flags   []string
	// Primary is the ID of a replica's primary, and empty for a primary.
	Primary   string
	Epoch     uint64
	Connected bool
	// Slots are those that the node owns.
	Slots slots.Set
	// OpenSlots are the slots that the node is migrating or importing, as the line has them.
	OpenSlots []string
	// alone is set if the reply has no other node.
	alone bool
}

// Has reports whether the node has a flag, such as "myself" or "fail".
func (n *Node) Has(flag string) bool { return slices.Contains(n.Flags, flag) }

// Address returns the node's address for clients. If the node does not know its own address, that
// is asked, the address to which the command was sent. So it is for a lone node that was asked
// at a Unix socket, because that may have no port.
func (n *Node) Address(asked string) string {
	isSocket := strings.Contains(asked, "/") || !strings.Contains(asked, ":")
	if n.Host == "" || n.alone && isSocket {
		return asked
	}
	return net.JoinHostPort(n.Host, n.Port)
}

// ParseNodes parses the reply to CLUSTER NODES.
func ParseNodes(reply string) ([]*Node, error) {
	var nodes []*Node
	for line := range strings.Lines(reply) {
		n, err := parseNode(strings.Fields(line))
		if err != nil {
			return nil, fmt.Errorf("invalid line in CLUSTER NODES: %q: %w", line, err)
		}
		nodes = append(nodes, n)
	}
	if len(nodes) == 1 {
		nodes[0].alone = true
	}
	return nodes, nil
}

// parseNode parses the fields of a line:
//
//	id host:port@bus-port[,hostname[,name=value]...] flags primary ping-sent pong-received epoch link slots...
func parseNode(fields []string) (n *Node, err error) {
	if len(fields) < 8 {
		return nil, errors.New("too few fields")
	}
	n = &Node{
		ID: fields[0], Flags: strings.Split(fields[2], ","), Primary: strings.TrimPrefix(fields[3], "-"),
		Connected: fields[7] != "disconnected",
	}
	endpoint, names, _ := strings.Cut(fields[1], ",")
	address, bus, hasBus := strings.Cut(endpoint, "@")
	host, port, hasPort := strings.CutLast(address, ":") // an IPv6 address has no brackets
	if !hasPort {
		return nil, errors.New("the address has no port")
	}
	n.Host, n.Port = strings.Trim(host, "[]"), port
	n.Hostname, _, _ = strings.Cut(names, ",")
	if hasBus {
		port, err := strconv.ParseUint(bus, 10, 16)
		if err != nil {
			return nil, err
		}
		n.BusPort = uint16(port)
	}
	if n.Epoch, err = strconv.ParseUint(fields[6], 10, 64); err != nil {
		return nil, err
	}
	var owned []string
	for _, field := range fields[8:] {
		if strings.HasPrefix(field, "[") {
			n.OpenSlots = append(n.OpenSlots, field)
		} else {
			owned = append(owned, field)
		}
	}
	n.Slots, err = slots.ParseSet(strings.Join(owned, " "))
	return n, err
}
