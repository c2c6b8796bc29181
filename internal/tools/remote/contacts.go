package remote

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
)

// Contacts holds the flags and arguments of a command that can reach a cluster through any of
// several nodes.
type Contacts struct {
	Dialer    `embed:""`
	Addresses []string `arg:"" optional:"" name:"host:port" help:"Nodes to ask, in place of --host and --port. One that answers is enough."`
}

// Given returns the addresses that the command line names.
func (c *Contacts) Given() ([]string, error) {
	switch {
	case len(c.Addresses) == 0:
		return []string{c.Address()}, nil
	case c.Socket != "" || c.URL != "":
		return nil, errors.New("give either addresses, --socket or --url")
	case c.Host != "" || c.Port != 0:
		return nil, errors.New("give either addresses or --host and --port")
	}
	for _, address := range c.Addresses {
		if strings.Contains(address, "://") { // not quoted, because it may have a password
			return nil, errors.New("a URL is not HOST:PORT: put -u before it")
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return nil, fmt.Errorf("%q is not HOST:PORT", address)
		}
	}
	return c.Addresses, nil
}

// contact is a node's answer to CLUSTER NODES.
type contact struct {
	address string
	members []*Member
	err     error
}

// FindCluster asks all given nodes, and returns connections that begin with the best of them.
func (c *Contacts) FindCluster() (*Connections, error) {
	addresses, err := c.Given()
	if err != nil {
		return nil, err
	}
	asked := make([]contact, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			node := NewConnections(&c.Dialer)
			defer node.Close()
			members, err := node.Members(address)
			asked[i] = contact{address, members, err}
		})
	}
	asking.Wait()
	address, err := chooseContact(asked)
	if err != nil {
		return nil, err
	}
	nodes := NewConnections(&c.Dialer)
	nodes.Known = []string{address}
	return nodes, nil
}

// chooseContact returns the first address of the highest rank. It refuses to guess between two
// clusters that have slots.
func chooseContact(asked []contact) (address string, err error) {
	best := slices.MaxFunc(asked, func(a, b contact) int { return int(a.rank() - b.rank()) })
	var failures []error
	for _, other := range asked {
		failures = append(failures, other.err)
		if best.rank() >= aloneWithSlots && other.rank() == best.rank() && !best.sharesMember(other) {
			return "", fmt.Errorf("%s and %s belong to different clusters", best.address, other.address)
		}
	}
	if best.rank() == silent {
		return "", errors.Join(failures...)
	}
	return best.address, nil
}

// contactRank says how likely a node is a member of the cluster that the operator means. A node
// that has lost its disk has no slots, or is alone in an empty cluster that it has founded.
type contactRank int

const (
	silent contactRank = iota
	withoutSlots
	aloneWithSlots
	established
)

func (c contact) rank() contactRank {
	switch {
	case c.err != nil:
		return silent
	case !slices.ContainsFunc(c.members, func(m *Member) bool { return !m.Slots.Empty() }):
		return withoutSlots
	case len(c.members) == 1:
		return aloneWithSlots
	}
	return established
}

func (c contact) sharesMember(other contact) bool {
	return slices.ContainsFunc(c.members, func(m *Member) bool {
		return slices.ContainsFunc(other.members, func(o *Member) bool { return o.ID == m.ID })
	})
}
