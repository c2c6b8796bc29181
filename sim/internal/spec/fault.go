package spec

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// AddFault records a fault, which may lie in the future. One without hosts affects all links.
func (o *Oracle) AddFault(f sim.Fault) {
	at := len(o.faults)
	for at > 0 && o.faults[at-1].At > f.At {
		at--
	}
	o.faults = slices.Insert(o.faults, at, f)
	if !slices.Contains(destructive, f.Kind) {
		return
	}
	for _, host := range f.Hosts {
		o.Grant(&Excuse{Ground: DamagedDisk, Reason: f.Kind.String(), Node: host, From: f.At, To: sim.Never})
		if f.Kind != sim.FaultDiskLyingSync {
			o.Grant(&Excuse{Ground: DestroyedDisk, Reason: f.Kind.String(), Node: host, From: f.At, To: sim.Never})
		}
	}
}

// Heal records that all faults of hosts end now, and that no more begin.
func (o *Oracle) Heal(now time.Duration) {
	o.faults = slices.DeleteFunc(o.faults, func(f sim.Fault) bool { return f.At > now })
	for i := range o.faults {
		if f := &o.faults[i]; len(f.Hosts) > 0 && end(f) > now {
			f.For = max(now-f.At, 1)
		}
	}
}

// Lift records that the faults with the kind, the hosts and the peers of f end now.
func (o *Oracle) Lift(f sim.Fault, now time.Duration) { EndFaults(o.faults, f, now) }

// EndFaults shortens the faults that sim.World.Lift ends now if it is given f.
func EndFaults(faults []sim.Fault, f sim.Fault, now time.Duration) {
	for i := range faults {
		other := &faults[i]
		same := other.Kind == f.Kind && slices.Equal(other.Hosts, f.Hosts) && slices.Equal(other.Peers, f.Peers)
		if same && other.At <= now && now < end(other) {
			other.For = max(now-other.At, 1)
		}
	}
}

// Active returns the faults of hosts that last beyond a time.
func (o *Oracle) Active(now time.Duration) (active []sim.Fault) {
	for _, f := range o.faults {
		if len(f.Hosts) > 0 && f.At <= now && now < end(&f) {
			active = append(active, f)
		}
	}
	return active
}

// Stalls reports whether a fault holds a host's process up at any time from one instant to another.
func (o *Oracle) Stalls(host string, from, to time.Duration) bool {
	return o.disturbance(&Case{Node: host, From: from, To: to}, stalls, false) != ""
}

// Separates reports whether one partition keeps the two hosts of a case from making a round trip
// throughout that case, even by way of the given relays.
func (o *Oracle) Separates(c Case, relays []string) bool {
	return slices.ContainsFunc(o.faults, func(f sim.Fault) bool {
		partitions := f.Kind == sim.FaultPartition || f.Kind == sim.FaultPartitionOneWay
		lasts := f.At <= c.From && c.To < end(&f)
		bridges := func(relay string) bool { return !disturbs(&f, c.Node, relay) && !disturbs(&f, relay, c.Peer) }
		return partitions && lasts && disturbs(&f, c.Node, c.Peer) && !slices.ContainsFunc(relays, bridges)
	})
}

// end returns when a fault ends.
func end(f *sim.Fault) time.Duration {
	if f.For == 0 && !f.Kind.Instant() {
		return sim.Never
	}
	return f.At + f.For
}

// disturbs reports whether a fault affects either of two hosts, or the link between them.
func disturbs(f *sim.Fault, one, other string) bool {
	if one == "" || len(f.Hosts) == 0 {
		return true
	}
	a, b := slices.Contains(f.Hosts, one), slices.Contains(f.Hosts, other)
	switch {
	case !f.Kind.Network():
		return a || b
	case len(f.Peers) == 0:
		return a != b
	}
	return (a && slices.Contains(f.Peers, other)) || (b && slices.Contains(f.Peers, one))
}

// delaysStreams reports whether a kind of fault can delay or lose the bytes of a stream.
func delaysStreams(kind sim.FaultKind) bool {
	if kind == sim.FaultDuplicate || kind == sim.FaultReorder { // they affect only datagrams
		return false
	}
	return kind.Network() || kind.Down() || stalls(kind)
}

// delaysSyncs reports whether a kind of fault can keep a running node from syncing.
func delaysSyncs(kind sim.FaultKind) bool { return stalls(kind) || kind == sim.FaultDiskSlow }

func corrupts(kind sim.FaultKind) bool { return kind == sim.FaultCorrupt }

func moves(kind sim.FaultKind) bool { return kind == sim.FaultMove }

// stalls reports whether a kind of fault holds a running process up.
func stalls(kind sim.FaultKind) bool {
	return kind == sim.FaultPause || kind == sim.FaultBusy || kind == sim.FaultSuspend || kind == sim.FaultSlow
}

// recoveryTime returns how long after its end a fault can still delay a sync.
func recoveryTime(kind sim.FaultKind) time.Duration {
	switch {
	case kind == sim.FaultPause:
		return 300 * time.Millisecond
	case stalls(kind):
		return time.Second
	}
	return 5 * time.Second // a slow sync outlasts its fault
}

// disturbance returns the kind of a fault that disturbs the hosts of a case, or "".
func (o *Oracle) disturbance(c *Case, matters func(sim.FaultKind) bool, untilRecovered bool) string {
	for i := range o.faults {
		f := &o.faults[i]
		if f.At > c.To {
			break
		}
		ends := min(end(f), c.To)
		if untilRecovered {
			ends += recoveryTime(f.Kind)
		}
		if ends >= c.From && matters(f.Kind) && disturbs(f, c.Node, c.Peer) {
			return f.Kind.String()
		}
	}
	return ""
}
