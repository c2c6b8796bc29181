package udp

import (
	"sync"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// This file implements Tunnels.Fallback. A peer that has been heard over UDP keeps UDP for good, so
// that an outage or a lossy link does not move a whole cluster to TCP.

const (
	// fallbackDelay is how long a new peer has to answer over UDP.
	fallbackDelay = 200 * time.Millisecond
	// maxPaths bounds the peers that a bus remembers. Beyond that, it learns them again.
	maxPaths = 1 << 14
)

// udpPaths knows for which peers UDP works. Any goroutine may use it.
type udpPaths struct {
	mutex sync.Mutex
	peers map[transport.Address]udpPath
}

type udpPath struct {
	// works is set once a datagram has arrived. Without one, the path counts as blocked from blockedAt.
	works     bool
	blockedAt time.Time
}

// set records a path. The caller holds the mutex.
func (p *udpPaths) set(peer transport.Address, path udpPath) {
	if p.peers == nil || len(p.peers) == maxPaths {
		p.peers = map[transport.Address]udpPath{}
	}
	p.peers[peer] = path
}

// onDatagram is called for a datagram that has arrived over UDP.
func (p *udpPaths) onDatagram(from transport.Address) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.peers[from].works {
		p.set(from, udpPath{works: true})
	}
}

// onTunnel is called when a peer opens a tunnel. It has waited already, so the answer should not.
func (p *udpPaths) onTunnel(from transport.Address) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.peers[from].works {
		p.set(from, udpPath{})
	}
}

// seemsBlocked is called for each datagram to send.
func (p *udpPaths) seemsBlocked(to transport.Address) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	path, known := p.peers[to]
	if !known {
		p.set(to, udpPath{blockedAt: time.Now().Add(fallbackDelay)})
	}
	return known && !path.works && time.Now().After(path.blockedAt)
}

func (b *Bus) mayFallBack() bool {
	options := b.plainTunnels.Load()
	return options != nil && options.Fallback
}

func (b *Bus) hasWorkingTunnel(to transport.Address) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	t := b.tunnels[to]
	return t != nil && t.acknowledged.Load()
}
