package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/spelling"
)

// FaultKind is the type of a [Fault].
type FaultKind uint8

// The kinds of fault. Rates are in parts per million (ppm).
const (
	// Network faults affect the links between Hosts and Peers, in both directions unless noted. If
	// Peers is empty, it means all hosts that are not in Hosts.

	FaultPartition       FaultKind = iota + 1 // all packets are dropped
	FaultPartitionOneWay                      // packets from Hosts to Peers are dropped
	FaultClog                                 // packets are held until the fault ends
	FaultLoss                                 // Amount ppm of packets are lost
	FaultDelay                                // packets take Amount nanoseconds longer
	FaultDuplicate                            // Amount ppm of datagrams arrive twice
	FaultReorder                              // Amount ppm of datagrams are overtaken by later ones
	FaultCorrupt                              // Amount ppm of datagrams have bits flipped
	FaultThrottle                             // links carry at most Amount bytes per second
	FaultReset                                // open streams are reset, instantly

	// Machine faults affect each of Hosts. After a crash, kill, wipe or upgrade, the host boots
	// again when the fault ends.

	FaultPause    // the host freezes, and handles what has arrived when the fault ends
	FaultCrash    // power loss: the process, unsynced data, streams and timers are lost; see below
	FaultKill     // the process dies, but the disk loses nothing
	FaultWipe     // a crash that also erases the disk
	FaultUpgrade  // a kill, after which Host.Release returns Amount
	FaultRestart  // the host boots instantly if it is down for any reason
	FaultSlow     // each event takes Amount nanoseconds longer to handle
	FaultDrift    // the monotonic clock runs fast by Amount ppm
	FaultWallJump // the wall clock jumps by Amount nanoseconds, and back when the fault ends

	// If Amount is not 0, a FaultCrash or a FaultKill strikes inside Handle: at the Amount-th send,
	// disk write or sync that follows another in the same Handle, or else at the Amount-th
	// [Host.CrashPoint] that Point names. That call and the rest of Handle do not happen, but
	// earlier messages are on their way. If the process makes too few such calls, the fault strikes
	// when it ends.

	// Disk faults affect each of Hosts.

	FaultDiskFull       // the disk has no free space
	FaultDiskSlow       // syncs take Amount times as long; see Host.DiskLatency
	FaultDiskReadError  // Amount ppm of reads fail
	FaultDiskWriteError // Amount ppm of writes fail
	FaultDiskSyncError  // Amount ppm of syncs fail
	FaultDiskLyingSync  // Amount ppm of file syncs succeed but make nothing durable
	FaultDiskBitRot     // Amount bits of durable data flip, instantly

	// FaultMove kills the process on each of Hosts and boots it at another IP address when the
	// fault ends, as happens to containers. If Amount is 0, each host gets an address that was
	// never used. Otherwise the first host gets MovedAddress(Amount) and each further host the next
	// free one, so a host can inherit another's old address.
	FaultMove

	// FaultPoint makes [Host.Point] return true on Hosts for the point named by Point, in Amount
	// ppm of the calls.
	FaultPoint

	// FaultBusy is one slow step of the process on each of Hosts, which lasts until the fault ends.
	// It is a FaultPause, except that a [BusyProcess] can still send.
	FaultBusy

	// FaultSuspend is a FaultPause during which the monotonic clock stops, as it may when a machine
	// is suspended. The wall clock keeps running.
	FaultSuspend

	// FaultMTU is a network fault that drops the packets with more than Amount bytes, as a wrong MTU
	// does. A stream stops at its first larger write.
	FaultMTU

	faultKinds = iota + 1
)

// amountUnit is the unit of Fault.Amount.
type amountUnit uint8

const (
	unitNone     amountUnit = iota // Amount is 0
	unitRate                       // parts per million, "50000ppm"
	unitDrift                      // like unitRate, but may be negative
	unitDuration                   // nanoseconds, "20ms"
	unitJump                       // like unitDuration, but may be negative
	unitSpeed                      // bytes per second, "1000B/s"
	unitTimes                      // a count or a factor, "3x"
	unitRelease                    // a release number, "3"
	unitAddress                    // an address number, "3"
	unitCalls                      // a number of calls, "3", which is omitted if it is 0
	unitBytes                      // a size, "1400B"
)

// faultTraits holds the properties of each kind. Its behaviour is in World.beginFault.
var faultTraits = [faultKinds]struct {
	name    string
	unit    amountUnit
	network bool // affects links
	instant bool // has no duration, so For is ignored
	down    bool // keeps the host down until it ends
}{
	FaultPartition:       {name: "partition", network: true},
	FaultPartitionOneWay: {name: "partition-one-way", network: true},
	FaultClog:            {name: "clog", network: true},
	FaultLoss:            {name: "loss", unit: unitRate, network: true},
	FaultDelay:           {name: "delay", unit: unitDuration, network: true},
	FaultDuplicate:       {name: "duplicate", unit: unitRate, network: true},
	FaultReorder:         {name: "reorder", unit: unitRate, network: true},
	FaultCorrupt:         {name: "corrupt", unit: unitRate, network: true},
	FaultThrottle:        {name: "throttle", unit: unitSpeed, network: true},
	FaultReset:           {name: "reset", network: true, instant: true},
	FaultPause:           {name: "pause"},
	FaultBusy:            {name: "busy"},
	FaultSuspend:         {name: "suspend"},
	FaultMTU:             {name: "mtu", unit: unitBytes, network: true},
	FaultCrash:           {name: "crash", unit: unitCalls, down: true},
	FaultKill:            {name: "kill", unit: unitCalls, down: true},
	FaultWipe:            {name: "wipe", down: true},
	FaultUpgrade:         {name: "upgrade", unit: unitRelease, down: true},
	FaultRestart:         {name: "restart", instant: true},
	FaultSlow:            {name: "slow", unit: unitDuration},
	FaultDrift:           {name: "clock-drift", unit: unitDrift},
	FaultWallJump:        {name: "wall-jump", unit: unitJump},
	FaultDiskFull:        {name: "disk-full"},
	FaultDiskSlow:        {name: "disk-slow", unit: unitTimes},
	FaultDiskReadError:   {name: "disk-read-error", unit: unitRate},
	FaultDiskWriteError:  {name: "disk-write-error", unit: unitRate},
	FaultDiskSyncError:   {name: "disk-sync-error", unit: unitRate},
	FaultDiskLyingSync:   {name: "disk-lying-sync", unit: unitRate},
	FaultDiskBitRot:      {name: "disk-bit-rot", unit: unitTimes, instant: true},
	FaultMove:            {name: "move", unit: unitAddress, down: true},
	FaultPoint:           {name: "point", unit: unitRate},
}

// String returns the name of the kind, as used in plans.
func (k FaultKind) String() string {
	if k == 0 || int(k) >= faultKinds {
		return fmt.Sprintf("fault-%d", uint8(k))
	}
	return faultTraits[k].name
}

// ParseFaultKind returns the kind with the given name.
func ParseFaultKind(name string) (FaultKind, error) {
	var names []string
	for kind := FaultKind(1); kind < faultKinds; kind++ {
		if faultTraits[kind].name == name {
			return kind, nil
		}
		names = append(names, faultTraits[kind].name)
	}
	advice := spelling.Hint(name, "%q", names)
	if advice == "" {
		advice = ": the kinds are " + strings.Join(names, ", ")
	}
	return 0, fmt.Errorf("sim: unknown fault kind %q%s", name, advice)
}

// FaultKinds returns all kinds except FaultPoint, which needs support in the protocol's code.
func FaultKinds() []FaultKind {
	kinds := make([]FaultKind, 0, faultKinds-1)
	for kind := FaultKind(1); kind < faultKinds; kind++ {
		if kind != FaultPoint {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// Network reports whether faults of this kind affect links between hosts.
func (k FaultKind) Network() bool { return k < faultKinds && faultTraits[k].network }

// Instant reports whether faults of this kind have no duration, so that For is ignored.
func (k FaultKind) Instant() bool { return k < faultKinds && faultTraits[k].instant }

// Down reports whether faults of this kind keep hosts down until they end.
func (k FaultKind) Down() bool { return k < faultKinds && faultTraits[k].down }

// Chance reports whether Amount is a probability, in parts per million, for this kind.
func (k FaultKind) Chance() bool { return k < faultKinds && faultTraits[k].unit == unitRate }

// A Fault is a failure that is injected into a run. It is plain data, so it can be drawn in
// advance, printed, saved, edited and shrunk.
//
// Overlapping faults combine: a host is paused while any fault pauses it, and rates, delays and
// factors are summed.
type Fault struct {
	At     time.Duration // start, in virtual time
	For    time.Duration // duration; 0 means until the world is healed
	Kind   FaultKind
	Hosts  []string // the affected hosts; at least one
	Peers  []string // other side of a network fault; empty means all hosts not in Hosts
	Amount int64    // severity, in a unit that depends on Kind
	Point  string   // name of the point for FaultPoint, or of a crash point
}

// Check returns an error if the fault is invalid. It does not check that the hosts exist.
func (f Fault) Check() error {
	if f.Kind == 0 || int(f.Kind) >= faultKinds {
		return fmt.Errorf("sim: unknown fault kind %d", f.Kind)
	}
	if f.At < 0 || f.For < 0 {
		return fmt.Errorf("sim: fault %v has a negative start time or duration", f.Kind)
	}
	if len(f.Hosts) == 0 {
		return fmt.Errorf("sim: fault %v names no host", f.Kind)
	}
	if len(f.Peers) > 0 && !f.Kind.Network() {
		return fmt.Errorf("sim: fault %v does not take peers", f.Kind)
	}
	isAimed := f.unit() == unitCalls && f.Amount > 0 && f.Point != ""
	if needsPoint := f.Kind == FaultPoint || isAimed; needsPoint && !validName(f.Point) || !needsPoint && f.Point != "" {
		return fmt.Errorf("sim: fault %v has the invalid point name %q", f.Kind, f.Point)
	}
	for _, names := range [][]string{f.Hosts, f.Peers} {
		for _, name := range names {
			if !validName(name) {
				return fmt.Errorf("sim: invalid host name %q", name)
			}
		}
	}
	return f.checkAmount()
}

// Upper bounds of Amount. They keep the sum of many faults within 64 bits.
const (
	maxDelay   = int64(24 * time.Hour)
	maxJump    = int64(1) << 58 // nanoseconds of a wall clock jump, about nine years
	maxSpeed   = int64(1) << 40 // bytes per second
	maxTimes   = 1000
	maxAddress = 1 << 15 // address number for FaultMove
)

func (f Fault) checkAmount() error {
	low, high := int64(1), maxSpeed
	switch faultTraits[f.Kind].unit {
	case unitNone:
		low, high = 0, 0
	case unitRate:
		high = million
	case unitDrift:
		low, high = -driftLimit, driftLimit
	case unitDuration:
		high = maxDelay
	case unitJump:
		low, high = -maxJump, maxJump
	case unitTimes:
		high = maxTimes
	case unitRelease, unitCalls:
		low = 0
	case unitAddress:
		low, high = 0, maxAddress
	}
	if f.Amount < low || f.Amount > high {
		return fmt.Errorf("sim: fault %v has amount %d, which must be from %d to %d", f.Kind, f.Amount, low, high)
	}
	return nil
}
