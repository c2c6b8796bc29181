package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// Cluster is a load of alternating SET and GET commands on the keys of server.Strings, for a
// cluster whose slots may be migrating. Each client has one request in flight and follows
// redirects.
type Cluster struct {
	Keys, ValueSize int
	Connections     int
	// Rate is the total requests per second, or 0 for as many as possible.
	Rate float64
	// WritesOnly leaves out the GET commands.
	WritesOnly bool
	// Fallback, if not 0, is the port of a second node. A failed connection then counts as an error
	// reply, and the client turns to the other node. Otherwise it ends the run.
	Fallback int
	// Phases, unless nil, gets the latencies of the run.
	Phases *Phases
}

// ClusterSample is what the clients observed.
type ClusterSample struct {
	Rate float64
	// P99 and Longest measure from when a request was due until its final reply, including
	// redirects.
	P99, Longest time.Duration
	// LongestTrip measures from when a request was sent instead. A server stall shows in both;
	// clients that fall behind their rate show only in Longest.
	LongestTrip time.Duration
	// LongestTripSent is when that request was sent.
	LongestTripSent time.Time
	// Errors counts the replies that are errors other than redirects.
	Errors int
}

// warmUp is the unmeasured start of a run, in which the clients learn the slots' owners.
const warmUp = 500 * time.Millisecond

// Run loads the cluster of the node at port until the function during returns.
func (l Cluster) Run(ctx context.Context, port int, during func(context.Context) error) (ClusterSample, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// shared by all clients; nil until the slot's first MOVED
	var owners [slots.Count]atomic.Pointer[string]
	first := fmt.Sprintf("127.0.0.1:%d", port)
	clients := make([]*clusterClient, l.Connections)
	var running sync.WaitGroup
	ending := make(chan struct{})
	began := time.Now().Add(warmUp)
	for i := range clients {
		c := &clusterClient{Cluster: l, first: first, owners: &owners, links: map[string]*link{}, source: rand.New(rand.NewPCG(1, uint64(i)))}
		c.other = fmt.Sprintf("127.0.0.1:%d", l.Fallback)
		clients[i] = c
		running.Go(func() {
			defer c.close()
			if err := c.run(ctx, began, ending); err != nil {
				cancel(err)
			}
		})
	}
	<-time.After(warmUp)
	err := during(ctx)
	took := time.Since(began)
	close(ending)
	running.Wait()
	if cause := context.Cause(ctx); cause != nil {
		return ClusterSample{}, cause
	}
	var sample ClusterSample
	var requests []timing
	for _, c := range clients {
		requests, sample.Errors = append(requests, c.requests...), sample.Errors+c.errors
		if c.longestTrip > sample.LongestTrip {
			sample.LongestTrip = c.longestTrip
			sample.LongestTripSent = c.longestTripSent
		}
	}
	latencies := make([]time.Duration, len(requests))
	for i, r := range requests {
		latencies[i] = r.latency
	}
	slices.Sort(latencies)
	sample.Rate, sample.P99, sample.Longest = float64(len(latencies))/took.Seconds(), percentile(latencies, 99), percentile(latencies, 100)
	if l.Phases != nil {
		l.Phases.record(requests, sample.P99)
	}
	return sample, err
}

type clusterClient struct {
	Cluster
	// first is the node for slots whose owner is unknown, and other the one to try if it fails.
	first, other    string
	owners          *[slots.Count]atomic.Pointer[string]
	links           map[string]*link
	source          *rand.Rand
	requests        []timing
	longestTrip     time.Duration
	longestTripSent time.Time
	errors          int
}

func (c *clusterClient) close() {
	for _, l := range c.links {
		_ = l.connection.Close()
	}
}

// run sends requests until ending is closed. It reuses its timer and buffers, because each garbage
// collection of this process delays the requests by several milliseconds.
func (c *clusterClient) run(ctx context.Context, began time.Time, ending chan struct{}) error {
	value := make([]byte, c.ValueSize)
	for i := range value {
		value[i] = byte(c.source.Uint32()) // so that no server's files gain from compression
	}
	due := began.Add(-warmUp)
	timer := time.NewTimer(0)
	defer timer.Stop()
	var key, request []byte
	for number := 0; ; number++ {
		if c.Rate > 0 {
			due = due.Add(time.Duration(c.source.ExpFloat64() * float64(time.Second) * float64(c.Connections) / c.Rate))
		} else {
			due = time.Now()
		}
		timer.Reset(time.Until(due))
		select {
		case <-ending:
			return nil
		case <-ctx.Done():
			return nil
		case <-timer.C:
		}
		key = fmt.Appendf(key[:0], "key:%012d", c.source.IntN(c.Keys))
		if number%2 == 0 || c.WritesOnly {
			request = resp.AppendCommand(request[:0], []byte("SET"), key, value)
		} else {
			request = resp.AppendCommand(request[:0], []byte("GET"), key)
		}
		sent := time.Now()
		if err := c.do(slots.Of(key), request); err != nil {
			return err
		}
		if !due.After(began) {
			continue
		}
		c.requests = append(c.requests, timing{due.UnixNano(), time.Since(due)})
		if trip := time.Since(sent); trip > c.longestTrip {
			c.longestTrip = trip
			c.longestTripSent = sent
		}
	}
}

// maxRedirects exceeds the redirects that one migration can cause.
const maxRedirects = 16

// do sends a request to its slot's owner, following redirects.
func (c *clusterClient) do(slot slots.Slot, request []byte) error {
	address := c.first
	if owner := c.owners[slot].Load(); owner != nil {
		address = *owner
	}
	for range maxRedirects {
		reply, err := c.roundTrip(address, request)
		if err != nil && c.Fallback != 0 {
			c.giveUp(address, slot)
			return nil
		}
		if err != nil || !reply.IsError() {
			return err
		}
		kind, rest, _ := strings.Cut(string(reply.Str), " ")
		_, target, _ := strings.Cut(rest, " ")
		switch kind {
		case "MOVED":
			address = target
			c.owners[slot].Store(&target)
		case "ASK":
			if _, err := c.roundTrip(target, resp.AppendCommand(nil, []byte("ASKING"))); err != nil {
				return err
			}
			if reply, err = c.roundTrip(target, request); err != nil || !reply.IsError() {
				return err
			}
		default:
			c.errors++
			return nil
		}
	}
	if c.Fallback != 0 { // the nodes disagree during a failover
		c.errors++
		return nil
	}
	return errors.New("too many redirects")
}

// giveUp counts a request that a failed connection has lost, and avoids that node from now on.
func (c *clusterClient) giveUp(address string, slot slots.Slot) {
	c.errors++
	if l := c.links[address]; l != nil {
		_ = l.connection.Close()
		delete(c.links, address)
	}
	c.owners[slot].Store(nil)
	if address == c.first {
		c.first, c.other = c.other, c.first
	}
}

// link is a connection to a node.
type link struct {
	connection net.Conn
	received   []byte
}

// roundTrip sends a request to a node and returns the reply, which is valid until the next call.
func (c *clusterClient) roundTrip(address string, request []byte) (resp.Value, error) {
	l := c.links[address]
	if l == nil {
		connection, err := net.Dial("tcp", address)
		if err != nil {
			return resp.Value{}, err
		}
		l = &link{connection: connection, received: make([]byte, 0, 4096)}
		c.links[address] = l
	}
	if _, err := l.connection.Write(request); err != nil {
		return resp.Value{}, err
	}
	for l.received = l.received[:0]; ; {
		l.received = slices.Grow(l.received, 1)
		n, err := l.connection.Read(l.received[len(l.received):cap(l.received)])
		if err != nil {
			return resp.Value{}, err
		}
		l.received = l.received[:len(l.received)+n]
		if value, size, err := resp.ReadValue(l.received, resp.ReplyLimits{}); size > 0 || err != nil {
			return value, err
		}
	}
}
