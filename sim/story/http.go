package story

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ember-cluster/ember/sim"
)

// An exchange is what the two ends of an HTTP request have seen.
type exchange struct {
	target  string // the method and the URI
	content content
	// isGuessed is set if the server's side may be that of a concurrent request.
	isGuessed bool
	// hasClient is set unless the client does without net/http.
	hasClient, hasArrived bool
	server, client        outcome
	// retry is the same request, which the client's Transport has sent again by itself.
	retry *Call
}

type outcome struct {
	isKnown bool
	at      time.Duration
	status  int    // 0 without a reply
	text    string // the start of the body, or the error
}

// Requested adds a request that net/http sends, and returns its number. The fields are its method,
// scheme, authority, URI, idempotency key and body.
func (l *Log) Requested(h *sim.Host, cause int, f []string) int {
	method, scheme, authority, uri, key, body := cmp.Or(f[0], "GET"), f[1], f[2], f[3], f[4], f[5]
	c := newRequest(h.Name(), method, scheme+"://"+authority, uri)
	name := (&url.URL{Host: authority}).Hostname()
	if address, err := netip.ParseAddr(name); err == nil {
		name = hostAt(h, netip.AddrPortFrom(address, 0))
	}
	c.To, c.Cause, c.exchange.hasClient = cmp.Or(l.Resolve(name), name), l.running(cause), true
	c.exchange.content = newContent(key, body)
	if key != "" {
		c.Text += " (Idempotency-Key: " + Shorten(key, 40) + ")"
	}
	c.Text += excerpt(body)
	h.Tracef("sends %s", c.Text)
	return l.Add(h.World(), c)
}

func newRequest(from, method, origin, uri string) *Call {
	return &Call{
		Kind: request, From: from, Text: Shorten(method+" "+origin+uri, 120), Changes: method != "GET" && method != "HEAD",
		exchange: exchange{target: method + " " + uri},
	}
}

// excerpt returns the start of a body after a space, unless it is empty or binary.
func excerpt(body string) string {
	text := Shorten(strings.Join(strings.Fields(body), " "), 60)
	switch {
	case text == "" || strings.ContainsRune(text, utf8.RuneError) || strings.ContainsRune(body, 0):
		return ""
	case text[0] == '{' || text[0] == '[':
		return " " + text
	}
	return ` "` + text + `"`
}

// Ended records that a handler or a client has finished a request. The fields are its number, its
// status, and its body or error.
func (l *Log) Ended(h *sim.Host, isHandler bool, f []string) {
	number, _ := strconv.Atoi(f[0]) // the overlay has formatted both
	status, _ := strconv.Atoi(f[1])
	if isHandler && l.Replied != nil {
		l.Replied(h, status)
	}
	if !h.Tracing() {
		return
	}
	c, seen := l.calls[number-1], outcome{isKnown: true, at: h.World().Now(), status: status, text: f[2]}
	if isHandler {
		c.exchange.server = seen
		return
	}
	for c.exchange.retry != nil {
		c = c.exchange.retry
	}
	// An error of the network begins with addresses, and ends with its reason.
	if strings.Contains(seen.text, " tcp ") {
		seen.text = strings.TrimSpace(seen.text[strings.LastIndex(seen.text, ": ")+1:])
	}
	seen.text = Shorten(seen.text, 100)
	c.exchange.client = seen
	h.Tracef("%s%s%s", c.Text, arrow, c.reply())
}

// Served adds a call that its server has described. The fields are the client's address and the
// description.
func (l *Log) Served(h *sim.Host, f []string) {
	address, _ := netip.ParseAddrPort(f[0])
	c := &Call{Kind: command, From: hostAt(h, address), To: h.Name(), Text: Shorten(f[1], 200), Changes: true}
	if dialer := l.dialers[address]; dialer != nil {
		c.Cause, dialer.isReported = dialer.cause, true
	}
	h.Tracef("%s %s", c.From, c.Text)
	l.Add(h.World(), c)
}

// reply describes the result of a request, at both ends if they disagree.
func (c *Call) reply() string {
	server, client := c.exchange.server, c.exchange.client
	answer := fmt.Sprint(server.status, excerpt(server.text))
	if c.exchange.isGuessed {
		answer += " (perhaps to a concurrent request)"
	}
	switch {
	case client.status != 0 && client.status != server.status: // the handler streams, or does without net/http
		return strconv.Itoa(client.status)
	case server.status == 0:
		return cmp.Or(client.text, "no reply yet")
	case client.status != 0 || !c.exchange.hasClient:
		return answer
	case client.isKnown && client.at < server.at:
		return fmt.Sprintf("%s (the handler returns %s only at %v)", client.text, answer, server.at)
	case client.isKnown:
		return answer + ", but " + c.From + " gets " + client.text
	}
	return answer + ", which has not reached " + c.From
}

// end returns the time of a call's result.
func (c *Call) end() time.Duration { return cmp.Or(c.exchange.client.at, c.exchange.server.at, c.At) }

// hasFailed reports whether the caller has got an error, or no reply.
func (c *Call) hasFailed() bool {
	if c.Kind != request {
		return c.Kind == Fault || failure.MatchString(c.Text)
	}
	status := c.exchange.client.status
	if !c.exchange.hasClient {
		status = c.exchange.server.status
	}
	return status == 0 || status >= 500
}
