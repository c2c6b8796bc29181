package core

import (
	"math"

	"github.com/ember-cluster/ember/core/internal/clients"
)

// This file keeps a single request or script from taking the process over its container's limit.
// maxmemory cannot do that, because it is checked only between commands. The estimates are low, so that
// the node does not refuse what fits.

const (
	// processBytes is the memory of the executable, the runtime and the buffers of an empty node.
	processBytes = 24 << 20
	// A driver's measurement leaves out the executable, and the kernel's tables for the container's pages.
	executableBytes, pageTablesDivisor = 18 << 20, 256
	// A request or a script may always take 1/roomDivisor of the container, and at least leastRoom,
	// so that ordinary ones never fail because of what other clients do.
	roomDivisor, leastRoom = 16, 2 << 20
)

// room returns how many bytes a request or a script may take. extra is added to the free memory: for
// a request, it is what the node already holds of it.
func (n *Node) room(extra int) int {
	container := n.memory.Container()
	if container == 0 {
		return math.MaxInt
	}
	held := n.HeldMemory() + Inspect(n).LogBuffers() + int64(n.clients.Reserved()) - int64(extra)
	if machine := n.store.Replication(); machine != nil {
		backlog, _ := machine.Backlog()
		held += int64(backlog)
	}
	share := container / roomDivisor
	free := container - share - processBytes - held
	return int(min(max(free, share, leastRoom), math.MaxInt))
}

// hasRoom reports whether a command may allocate that many bytes.
func (n *Node) hasRoom(bytes int) bool { return bytes <= leastRoom || bytes <= n.room(0) }

// Fits implements clients.Host.
func (h clientHost) Fits(bytes, own int, copying clients.Copying) bool {
	room := h.node.room(own)
	if copying == clients.Copied || (copying == clients.CopiedToLog && h.node.store.Logs()) {
		room /= 2
	}
	return bytes <= room || h.node.memory.Container() == 0
}

// Room implements scripting.Host. A script makes garbage as it runs, and cannot use the gaps that
// earlier garbage has left between the keys.
func (h scriptHost) Room() int {
	const gapsDivisor, garbageDivisor, maxGarbage = 8, 16, 8 << 20
	n := h.node
	if n.memory.Container() == 0 {
		return math.MaxInt
	}
	gaps := int(min(n.space.Bytes()/gapsDivisor, maxGarbage))
	garbage := min(n.room(0)/garbageDivisor, maxGarbage)
	return n.room(-gaps - garbage)
}

// FreeMemory implements scripting.Host.
func (h scriptHost) FreeMemory(wanted int) int {
	n := h.node
	if n.options.MeasureResident == nil {
		return 0
	}
	if n.measureFree() < wanted && n.options.CollectGarbage != nil {
		n.options.CollectGarbage()
	}
	return n.measureFree()
}

// measureFree returns the container's free memory, or 0 if the measurement fails.
func (n *Node) measureFree() int {
	resident, ok := n.options.MeasureResident()
	if !ok {
		return 0
	}
	container := n.memory.Container()
	free := container - container/pageTablesDivisor - executableBytes - resident
	return int(min(max(free, 0), math.MaxInt))
}
