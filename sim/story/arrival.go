package story

import (
	"bytes"
	"net/netip"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// Nothing on the wire identifies a request. So the log looks for the one that has arrived among
// those with its client, server and target, and compares their content unless TLS hides it.

// A content is what the story shows of a request besides its target.
type content struct{ key, body string }

func newContent(key, body string) content {
	const compared = 128 // net/http reports no more
	return content{key, body[:min(len(body), compared)]}
}

// keepRequest keeps a write that begins a request.
func (c *connection) keepRequest(data []byte) {
	if line, _, _ := bytes.Cut(data, []byte("\r\n")); bytes.HasSuffix(line, []byte(" HTTP/1.1")) {
		header, body, _ := strings.Cut(string(data), "\r\n\r\n")
		_, key, _ := strings.Cut(header, "\r\nIdempotency-Key: ")
		key, _, _ = strings.Cut(key, "\r\n")
		c.request = new(newContent(key, body))
	}
}

// Arrived returns the number of the request that has reached a server. It prefers the oldest whose
// client still waits. The fields are the client's address, the method and the URI.
func (l *Log) Arrived(h *sim.Host, f []string) int {
	address, _ := netip.ParseAddrPort(f[0]) // a Unix socket has none
	c := newRequest(hostAt(h, address), f[1], h.Name(), f[2])
	if over := l.dialers[address]; over != nil {
		over.isReported = true
	}
	var awaited, abandoned, repeated []*Call
	for _, sent := range l.candidates(h, c, l.dialers[address]) {
		switch {
		case !sent.isAwaited(h.World()):
			abandoned = append(abandoned, sent)
		case sent.exchange.hasArrived:
			repeated = append(repeated, sent)
		default:
			awaited = append(awaited, sent)
		}
	}
	switch {
	case awaited != nil:
		c = awaited[0]
		for _, other := range awaited {
			if other.Text != c.Text {
				c.exchange.isGuessed, other.exchange.isGuessed = true, true
			}
		}
	case abandoned != nil:
		c = abandoned[len(abandoned)-1]
	default:
		if repeated != nil {
			first := repeated[0]
			c.Text, c.Cause = first.Text, first.Cause
			c.exchange.hasClient, c.exchange.content = true, first.exchange.content
			first.exchange.retry = c
			first.exchange.client = outcome{isKnown: true, at: h.World().Now(), text: "no reply, and net/http sends it again"}
		}
		l.Add(h.World(), c)
	}
	c.To, c.exchange.hasArrived = h.Name(), true
	return c.number
}

// candidates returns the requests that an arrival may be, in order. Its connection may be nil.
func (l *Log) candidates(h *sim.Host, arrival *Call, over *connection) []*Call {
	const searched = 2000
	var similar, equal []*Call
	for _, sent := range l.calls[max(len(l.calls)-searched, 0):] {
		e := &sent.exchange
		if !e.hasClient || sent.From != arrival.From || e.target != arrival.exchange.target {
			continue
		}
		isForAnother := sent.To != h.Name() && h.World().Host(sent.To) != nil
		isOver := e.hasArrived && !sent.isAwaited(h.World())
		if isForAnother || isOver {
			continue
		}
		similar = append(similar, sent)
		if over != nil && over.request != nil && *over.request == e.content {
			equal = append(equal, sent)
		}
	}
	if equal != nil {
		return equal
	}
	return similar
}

func (c *Call) isAwaited(world *sim.World) bool {
	return !c.exchange.client.isKnown && c.boot == world.Host(c.From).Boots()
}
