package memberhttp_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/memberhttp"
)

// A node is a member with a Handler whose Next describes the request.
type node struct {
	*memberhttp.Handler
	server   *httptest.Server
	requests atomic.Int32
}

// startPair starts two nodes that use TLS. The first owns all slots.
func startPair(t *testing.T) (owner, other *node) {
	state := &member.State{
		Export: func(context.Context, int, io.Writer) error { return nil },
		Import: func(context.Context, int, io.Reader) error { return nil },
		Drop:   func(context.Context, int) error { return nil },
	}
	start := func(name string, seeds ...string) *node {
		n := &node{Handler: &memberhttp.Handler{Key: func(r *http.Request) string { return r.URL.Path }}}
		n.Next = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if string(body) == "abort" {
				panic(http.ErrAbortHandler)
			}
			fmt.Fprint(w, name, " ", r.RequestURI, " ", string(body), r.Header.Get("Ember-Owner-Epoch"))
		})
		n.server = httptest.NewTLSServer(http.StripPrefix("/api", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n.requests.Add(1)
			n.ServeHTTP(w, r)
		})))
		t.Cleanup(n.server.Close)
		options := member.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: seeds, Metadata: n.server.URL, State: state}
		m, err := member.Start(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { m.Close() })
		n.Member, n.Transport = m, n.server.Client().Transport
		return n
	}
	owner = start("owner")
	return owner, start("other", owner.Member.View().Members[0].Address.String())
}

func (n *node) expect(t *testing.T, body string, status int, text string) {
	t.Helper()
	response, err := n.server.Client().Post(n.server.URL+"/api/a%2Fb?x=1;y", "text/plain", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	reply, _ := io.ReadAll(response.Body)
	if response.StatusCode != status || !strings.Contains(string(reply)+"$", text) {
		t.Errorf("got %d %q, want %d %q", response.StatusCode, reply, status, text)
	}
}

func TestRequestReachesTheOwnerUnchanged(t *testing.T) {
	owner, other := startPair(t)
	owner.expect(t, "hello", http.StatusOK, "owner /api/a%2Fb?x=1;y hello$")
	other.expect(t, "hello", http.StatusOK, "owner /api/a%2Fb?x=1;y hello$")
	other.expect(t, "abort", http.StatusBadGateway, "forwarding to the owner")

	// A member that has left still forwards, and the aborted request has released its slot.
	if err := owner.Member.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	owner.expect(t, "hello", http.StatusOK, "other /api/a%2Fb?x=1;y hello$")
}

func TestRequestIsRoutedByItsSlot(t *testing.T) {
	owner, other := startPair(t)
	const slot = 7
	if err := owner.Member.HandOver(t.Context(), other.Member.View().Self, member.Range{First: slot, Last: slot}); err != nil {
		t.Fatal(err)
	}
	var named atomic.Int32
	for _, n := range []*node{owner, other} {
		n.Key, n.Slot = nil, func(*http.Request) int { return int(named.Load()) }
	}
	other.expect(t, "", http.StatusOK, "owner /api")
	named.Store(slot)
	owner.expect(t, "", http.StatusOK, "other /api")
	named.Store(member.Slots)
	owner.expect(t, "", http.StatusBadRequest, "16384 is not a slot")
}

func TestWrongAddressCausesNoLoop(t *testing.T) {
	_, other := startPair(t)
	other.Timeout = 50 * time.Millisecond
	other.Address = func(member.Info) string { return other.server.URL }
	other.expect(t, "", http.StatusServiceUnavailable, "address is wrong")
	if count := other.requests.Load(); count != 2 {
		t.Errorf("the request arrived %d times", count)
	}
}

func TestRequestWaitsForAnOwnerThatRefusesConnections(t *testing.T) {
	_, other := startPair(t)
	var refusals atomic.Int32
	transport := other.Transport.(*http.Transport).Clone()
	defer transport.CloseIdleConnections()
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if refusals.Add(1) <= 3 {
			return nil, &net.OpError{Op: "dial", Err: io.ErrClosedPipe}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	other.Transport = transport
	other.expect(t, "hello", http.StatusOK, "y hello$")
}
