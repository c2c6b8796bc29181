package netsim

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// A Profile describes a link without Conditions. Rates are in parts per million.
type Profile struct {
	Latency      time.Duration // minimum travel time of a packet
	Jitter       time.Duration // mean of the exponentially distributed extra latency
	Loss         int           // rate of lost packets
	Duplicate    int           // rate of duplicated datagrams
	Reorder      int           // rate of datagrams that may be overtaken; others stay in order
	ReorderDelay time.Duration // maximum extra delay of a reordered or duplicate datagram
	Corrupt      int           // rate of packets with flipped bits
	Bandwidth    int64         // bytes per second; 0 means unlimited
	QueueDelay   time.Duration // a datagram that would be queued for longer is dropped
	// Tunnels makes datagrams travel through one TCP connection, as on a bus with TLS. See "Tunnels"
	// in the package comment.
	Tunnels bool
}

// Check returns an error if a field is out of range.
func (p *Profile) Check() error {
	for _, rate := range []int{p.Loss, p.Duplicate, p.Reorder, p.Corrupt} {
		if rate < 0 || rate > random.Million {
			return fmt.Errorf("netsim: a rate of %d parts per million is out of range", rate)
		}
	}
	for _, delay := range []time.Duration{p.Latency, p.Jitter, p.ReorderDelay, p.QueueDelay} {
		if delay < 0 || delay > maxDelay {
			return fmt.Errorf("netsim: a delay of %v is not between 0 and %v", delay, maxDelay)
		}
	}
	if p.Bandwidth < 0 {
		return fmt.Errorf("netsim: the bandwidth of %d bytes per second is negative", p.Bandwidth)
	}
	return nil
}

// DefaultProfile returns a lossless link within a data centre, with 200 µs of latency plus jitter.
func DefaultProfile() Profile {
	return Profile{
		Latency:      200 * time.Microsecond,
		Jitter:       50 * time.Microsecond,
		ReorderDelay: 2 * time.Millisecond,
		QueueDelay:   100 * time.Millisecond,
	}
}

// StreamProfile describes how the operating systems at both ends handle streams. Rates are in parts
// per million.
type StreamProfile struct {
	RetransmitAfter time.Duration // initial retransmission timeout; it doubles with each retry
	ConnectTimeout  time.Duration // how long an open is retried
	ResetAfter      time.Duration // how long a segment is retried or a silent peer tolerated
	Split           int           // rate of reads that return only part of the available bytes
	Join            int           // rate of reads that are delayed and so return more
	Buffer          int           // unread bytes at which a stream is closed as too slow
}

// DefaultStreamProfile returns common settings for Linux servers: a minimum retransmission timeout
// of 200 ms, and dead peers detected within ten seconds.
func DefaultStreamProfile() StreamProfile {
	return StreamProfile{
		RetransmitAfter: 200 * time.Millisecond,
		ConnectTimeout:  5 * time.Second,
		ResetAfter:      10 * time.Second,
		Split:           100_000,
		Join:            100_000,
		Buffer:          64 << 20,
	}
}

const (
	// maxDelay is the longest delay that a Profile may have.
	maxDelay = 24 * time.Hour
	// loopbackLatency is the latency from a host to itself.
	loopbackLatency = 10 * time.Microsecond
	// maxSegment is the maximum size of a segment.
	maxSegment = 16 << 10
	// maxRead is the most bytes that one read returns.
	maxRead = 64 << 10
	// packetHeader is the bandwidth overhead of a packet: Ethernet, IP and UDP or TCP.
	packetHeader = 60
	// fastRetransmit is the number of segments that must follow a lost one for the sender to
	// retransmit without waiting for its timer, as with TCP's three duplicate ACKs.
	fastRetransmit = 3
	// maxBackoff is the most times that the retransmission timeout doubles.
	maxBackoff = 5
)
