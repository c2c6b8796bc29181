package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/transport"
)

// A backup has its original's node ID and a higher boot number, so its first message to the cluster
// displaces the original. Silence does not show that the original has stopped, because it may be
// paused or cut off. Before a backup opens its ports, it therefore asks the other members where the
// original is now, and starts only if the host at that address says that nothing listens there.

const (
	// locateTime is how long a backup waits for the other members, which it asks every
	// locateInterval. A sealed bus needs a round trip before the first request gets through.
	locateTime     = 500 * time.Millisecond
	locateInterval = 100 * time.Millisecond
	// reachTime limits resolving the seed peers, and connecting to the original.
	reachTime = 3 * time.Second
	// hangUpTime is how long a port forwarder may take to hang up.
	hangUpTime = time.Second
	// windowsRefused is WSAECONNREFUSED.
	windowsRefused = syscall.Errno(10061)
)

// checkOriginalStopped returns an error if the directory is a backup whose original may be running.
func (s *Server) checkOriginalStopped(recovered core.Recovered) error {
	locator, isBackup := unusedBackup(recovered)
	if !isBackup || s.takeOver.Waits || s.config.ReplaceOriginal == "yes" {
		return nil
	}
	if len(locator.State.Nodes()) == 1 && len(s.config.SeedPeers) == 0 {
		return nil // a node without peers has no cluster to join
	}
	addresses, err := s.locateOriginal(locator, s.config.SeedPeers)
	if err != nil {
		return err
	}
	for _, at := range addresses {
		if doubt := probe(at); doubt != "" {
			return fmt.Errorf("%s is a backup of node %v, which may still be running: its cluster port %v %s. Stop that node first. "+
				"If it has stopped for good, start with --replace-original yes", s.config.Dir, locator.Member, at, doubt)
		}
	}
	return nil
}

// checkNotTakenOver returns an error if a running node has taken over from a copy of this
// nodes.conf. A new take-over would displace it, as a backup would.
func (s *Server) checkNotTakenOver() error {
	layout := s.takeOver.Layout
	if len(layout.Peers) == 0 || s.config.ReplaceOriginal == "yes" {
		return nil
	}
	addresses, err := s.locateOriginal(membership.Locator{State: layout.State, Member: layout.Self}, s.takeOver.Peers())
	for _, at := range addresses {
		if probe(at) == acceptsDoubt {
			return fmt.Errorf("node %v has already taken over from a copy of %s, and runs with the cluster port %v. Stop that node first. "+
				"If another program has that port now, start with --replace-original yes", layout.Self, s.config.NodesFile, at)
		}
	}
	return err
}

const acceptsDoubt = "accepts connections"

// unusedBackup reports whether a node log is that of a backup that has not registered with its
// cluster yet, which its boot number shows.
func unusedBackup(recovered core.Recovered) (_ membership.Locator, isBackup bool) {
	skipped := func(l membership.Locator, boot uint64) bool {
		known, _ := l.State.Node(l.Member)
		return boot >= known.Boot+wal.BootSkip
	}
	for _, data := range slices.Backward(recovered.Records) {
		record, err := core.DecodeRecord(data)
		if err != nil {
			continue // a raft record
		}
		if !skipped(membership.Locator{State: record.State, Member: record.Node}, record.Boot) {
			break
		}
		// The raft records may have a newer configuration.
		node, err := nodedir.PreviewNode(recovered, record.State.Databases(), nil)
		if err != nil {
			break // the real start reports it
		}
		locator := membership.Locator{State: node.State(), Member: node.ID()}
		return locator, skipped(locator, record.Boot)
	}
	return membership.Locator{}, false
}

// locateOriginal returns the bus addresses at which the original would be if it were running.
func (s *Server) locateOriginal(locator membership.Locator, seeds []config.SeedPeer) ([]netip.AddrPort, error) {
	secrets, err := clusterSecrets(&s.settings)
	if err != nil {
		return nil, err
	}
	nodeTLS, err := busTLS(&s.settings)
	if err != nil {
		return nil, err
	}
	peers, inbox := newBus(), make(datagramInbox, 256)
	peers.tunnels.Send, peers.tunnels.Fallback = !s.settings.BusUDP, s.config.HasRedisCommandLine()
	if nodeTLS != nil {
		nodeTLS.SourcePort = 0 // the replies must not go to the original
		peers.setTLS(nodeTLS)
	}
	defer func() { _ = peers.close() }() // only probes were sent
	for _, bind := range busAddresses(s.config.Bind) {
		// An address that cannot be used is reported when the real ports are opened.
		_, _ = peers.listen(netip.AddrPortFrom(bind.Address, 0), inbox, secrets, sealModes[s.settings.ClusterSecretMode])
	}
	resolver := &seedResolver{server: s, bound: []netip.Addr{netip.IPv6Unspecified()}}
	asked := resolver.lookUpMembers(context.Background(), seeds)
	var recorded, reported, others []netip.AddrPort
	for _, node := range locator.State.Nodes() {
		if asked = append(asked, busAddressOf(&node)...); node.ID == locator.Member {
			recorded = busAddressOf(&node)
		}
	}
	ticker := time.NewTicker(locateInterval)
	defer ticker.Stop()
	for end := time.Now().Add(locateTime); time.Now().Before(end) && len(peers.ports) > 0; <-ticker.C {
		for _, to := range slices.Concat(asked, reported) {
			peers.sendDatagram(to, locator.Request(to))
		}
		for len(inbox) > 0 {
			arrived := <-inbox
			if addresses, ok := locator.Reply(arrived.data); ok {
				reported, others = append(reported, addresses...), append(others, arrived.from)
			}
		}
		slices.SortFunc(reported, netip.AddrPort.Compare)
		reported = slices.Compact(reported)
	}
	if len(reported) == 0 {
		reported = recorded
	}
	// another member may have the address now
	return slices.DeleteFunc(reported, func(at netip.AddrPort) bool { return slices.Contains(others, at) }), nil
}

// busAddressOf returns a node's bus address, or nothing if it has none.
func busAddressOf(node *topology.Node) []netip.AddrPort {
	host, err := netip.ParseAddr(node.Host)
	if err != nil {
		return nil
	}
	return []netip.AddrPort{netip.AddrPortFrom(host, node.BusPort)}
}

// probe returns why a node may be at a bus address, or "" if none is. The system accepts
// connections even for a process that is paused. A port forwarder accepts them for any, but hangs
// up at once if there is none.
func probe(at netip.AddrPort) (doubt string) {
	conn, err := net.DialTimeout("tcp", at.String(), reachTime)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, windowsRefused) {
		return ""
	} else if err != nil {
		return "cannot be reached"
	}
	defer conn.Close()
	if err = conn.SetDeadline(time.Now().Add(hangUpTime)); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return acceptsDoubt
	}
	return ""
}

// datagramInbox is a transport.Receiver that queues datagrams while it has room, and ignores
// streams.
type datagramInbox chan datagram

type datagram struct {
	from netip.AddrPort
	data []byte
}

// Datagram implements transport.Receiver.
func (i datagramInbox) Datagram(from transport.Address, data []byte) {
	select {
	case i <- datagram{from, bytes.Clone(data)}:
	default:
	}
}

// StreamOpened implements transport.Receiver.
func (datagramInbox) StreamOpened(transport.StreamID, transport.Address, bool) {}

// StreamData implements transport.Receiver.
func (datagramInbox) StreamData(transport.StreamID, []byte) {}

// StreamClosed implements transport.Receiver.
func (datagramInbox) StreamClosed(transport.StreamID, error) {}
