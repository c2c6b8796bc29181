package gossip

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Limits on a Config. They size arrays and keep timeout arithmetic far from overflow.
const (
	maxIndirectProbes = 16
	maxConfirmations  = 7
	maxSends          = 250 // transmissions of one rumour
	maxGossipNodes    = 64
	maxMultiplier     = 100
	maxRelays         = 4096
	maxInterval       = time.Hour

	// minPayload fits the largest header, an accusation and one rumour, so that every message makes
	// progress.
	minPayload = maxHeaderSize + 2*maxClaimSize
	_          = uint(256 - minPayload)
)

// Config holds the parameters of the SWIM and Lifeguard papers, under the papers' names. Parameters
// that the papers leave open follow memberlist, the implementation that the Lifeguard paper
// measures. All members of a group should use the same Config.
type Config struct {
	// ProbeInterval is SWIM's protocol period T' and Lifeguard's BaseProbeInterval. One member is
	// probed per period.
	ProbeInterval time.Duration
	// ProbeTimeout is the timeout of a direct ping, Lifeguard's BaseProbeTimeout. Indirect probes
	// get the rest of the period.
	ProbeTimeout time.Duration
	// IndirectProbes is SWIM's k: the number of helpers asked to ping a member that did not answer.
	IndirectProbes int
	// ReliableFallback adds a ping over a stream to the indirect probes, for networks that drop
	// only datagrams.
	ReliableFallback bool

	// Lambda is SWIM's λ: a rumour is sent λ·⌈log10(n+1)⌉ times by each member that learns it.
	Lambda int

	// Alpha scales the minimum suspicion timeout: Min = α·log10(n)·ProbeInterval.
	Alpha int
	// Beta scales the maximum suspicion timeout, Max = β·Min, which applies while no other member
	// confirms the suspicion. It is used only with LHASuspicion.
	Beta int
	// SuspicionConfirmations is Lifeguard's K: the number of independent confirmations that reduce
	// the timeout to Min.
	SuspicionConfirmations int
	// LocalHealthMax is Lifeguard's S, the upper limit of the local health multiplier. It is used
	// only with LHAProbe.
	LocalHealthMax int

	// LHAProbe, LHASuspicion and Buddy enable the three parts of Lifeguard. With all three off, the
	// machine runs plain SWIM.
	LHAProbe, LHASuspicion, Buddy bool

	// ForgivePauses is an addition to the papers. A node that detects that it was paused (by the
	// scheduler, a snapshot or a debugger) waits one more ProbeTimeout before it suspects a member
	// or declares one dead, so that it can first read the messages queued in its sockets.
	ForgivePauses bool

	// GossipInterval is the time between gossip rounds. Rounds run only while there is something to
	// send.
	GossipInterval time.Duration
	// GossipNodes is the number of members that each round sends to.
	GossipNodes int
	// GossipToTheDead is how long a member still receives gossip after it was declared dead, so
	// that it can refute.
	GossipToTheDead time.Duration
	// PushPullInterval is the time between state exchanges in a group of up to 32 members. In
	// larger groups the interval grows with the logarithm of the size.
	PushPullInterval time.Duration
	// ReconnectInterval is the time between attempts to reach a dead member.
	ReconnectInterval time.Duration

	// MaxPayload is the size limit in bytes of every message except a state exchange, and so of
	// every datagram.
	MaxPayload int
	// MaxStatePayload is the size limit in bytes of a state exchange. Members that do not fit are
	// sent in the next exchange.
	MaxStatePayload int
	// MaxRelays limits the indirect probes that this member runs for others at one time. Further
	// requests are dropped, which looks like message loss to the requester.
	MaxRelays int
}

// DefaultConfig returns Lifeguard with the parameters of the paper's evaluation, plus
// ForgivePauses.
func DefaultConfig() Config {
	return Config{
		ProbeInterval:          time.Second,
		ProbeTimeout:           500 * time.Millisecond,
		IndirectProbes:         3,
		ReliableFallback:       true,
		Lambda:                 4,
		Alpha:                  5,
		Beta:                   6,
		SuspicionConfirmations: 3,
		LocalHealthMax:         8,
		LHAProbe:               true,
		LHASuspicion:           true,
		Buddy:                  true,
		ForgivePauses:          true,
		GossipInterval:         200 * time.Millisecond,
		GossipNodes:            3,
		GossipToTheDead:        30 * time.Second,
		PushPullInterval:       30 * time.Second,
		ReconnectInterval:      5 * time.Second,
		MaxPayload:             wire.MaxDatagram - wire.Overhead,
		MaxStatePayload:        32 << 10,
		MaxRelays:              64,
	}
}

// Scaled returns c with every duration multiplied by numerator/denominator and capped at one hour.
// This keeps the ratios that the papers rely on, and the scaling with group size.
func (c Config) Scaled(numerator, denominator int64) Config {
	for _, interval := range []*time.Duration{
		&c.ProbeInterval, &c.ProbeTimeout, &c.GossipInterval, &c.GossipToTheDead, &c.PushPullInterval, &c.ReconnectInterval,
	} {
		*interval = min(*interval*time.Duration(numerator)/time.Duration(denominator), time.Hour)
	}
	return c
}

// Variant is one of the five configurations that the Lifeguard paper compares.
type Variant uint8

const (
	SWIM Variant = iota
	LHAProbe
	LHASuspicion
	Buddy
	Lifeguard
)

// Variants lists all variants in the order of the paper's tables.
var Variants = [...]Variant{SWIM, LHAProbe, LHASuspicion, Buddy, Lifeguard}

// String returns the variant's name in the paper's tables.
func (v Variant) String() string {
	switch v {
	case SWIM:
		return "SWIM"
	case LHAProbe:
		return "LHA-Probe"
	case LHASuspicion:
		return "LHA-Suspicion"
	case Buddy:
		return "Buddy"
	case Lifeguard:
		return "Lifeguard"
	}
	return fmt.Sprintf("Variant(%d)", uint8(v))
}

// With returns c with exactly the parts of Lifeguard that v includes. It turns off ForgivePauses,
// which is in neither paper.
func (c Config) With(v Variant) Config {
	c.LHAProbe = v == LHAProbe || v == Lifeguard
	c.LHASuspicion = v == LHASuspicion || v == Lifeguard
	c.Buddy = v == Buddy || v == Lifeguard
	c.ForgivePauses = false
	return c
}

// Validate returns an error naming the first parameter that is out of range.
func (c Config) Validate() error {
	for _, p := range []struct {
		name            string
		value, low, top int64
	}{
		{"ProbeInterval", int64(c.ProbeInterval), int64(time.Millisecond), int64(maxInterval)},
		{"ProbeTimeout", int64(c.ProbeTimeout), 1, int64(c.ProbeInterval) - 1},
		{"IndirectProbes", int64(c.IndirectProbes), 0, maxIndirectProbes},
		{"Lambda", int64(c.Lambda), 1, maxMultiplier},
		{"Alpha", int64(c.Alpha), 1, maxMultiplier},
		{"Beta", int64(c.Beta), 1, maxMultiplier},
		{"SuspicionConfirmations", int64(c.SuspicionConfirmations), 0, maxConfirmations},
		{"LocalHealthMax", int64(c.LocalHealthMax), 0, maxMultiplier},
		{"GossipInterval", int64(c.GossipInterval), int64(time.Millisecond), int64(maxInterval)},
		{"GossipNodes", int64(c.GossipNodes), 1, maxGossipNodes},
		{"GossipToTheDead", int64(c.GossipToTheDead), 0, int64(maxInterval)},
		{"PushPullInterval", int64(c.PushPullInterval), int64(time.Millisecond), int64(maxInterval)},
		{"ReconnectInterval", int64(c.ReconnectInterval), int64(time.Millisecond), int64(maxInterval)},
		{"MaxPayload", int64(c.MaxPayload), int64(minPayload), wire.MaxDatagram - wire.Overhead},
		{"MaxStatePayload", int64(c.MaxStatePayload), int64(minPayload), wire.MaxFrame - wire.Overhead},
		{"MaxRelays", int64(c.MaxRelays), 1, maxRelays},
	} {
		if p.value < p.low || p.value > p.top {
			return fmt.Errorf("gossip: %s is %d, not between %d and %d", p.name, p.value, p.low, p.top)
		}
	}
	return nil
}
