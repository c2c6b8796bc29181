package memberhttp_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/memberhttp"
)

const readTimeout = time.Second

// A pod is a member that can restart behind its server. A middleware sets headers for its Handler,
// whose Next replies with the pod's name, the size of the body and a trailer.
type pod struct {
	name    string
	options member.Options
	server  *httptest.Server
	handler atomic.Pointer[memberhttp.Handler]
	// arrivals gets the time of a request, unless it still has that of an earlier one.
	arrivals chan time.Time
}

func startPod(t *testing.T, name string, weight int, seeds ...*pod) *pod {
	p := newPod(t, name, weight, seeds...)
	p.start(t)
	return p
}

func newPod(t *testing.T, name string, weight int, seeds ...*pod) *pod {
	p := &pod{name: name, arrivals: make(chan time.Time, 1)}
	p.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			t.Errorf("the middleware of %s got a request that no client has sent: %s", name, r.Method)
		}
		select {
		case p.arrivals <- time.Now():
		default:
		}
		w.Header().Set("X-Outer", name)
		w.Header().Add("Vary", "Origin")
		w.Header().Add("Set-Cookie", name+"=1")
		p.handler.Load().ServeHTTP(w, r)
	}))
	p.server.Config.ReadTimeout = readTimeout
	p.server.Config.IdleTimeout = time.Hour
	p.server.Start()
	t.Cleanup(p.server.Close)
	p.options = member.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Metadata: p.server.URL, Weight: &weight, Lease: time.Second}
	if weight > 0 {
		p.options.State = &member.State{
			Export: func(context.Context, int, io.Writer) error { return nil },
			Import: func(context.Context, int, io.Reader) error { return nil },
			Drop:   func(context.Context, int) error { return nil },
		}
	}
	for _, seed := range seeds {
		p.options.Seeds = append(p.options.Seeds, seed.options.Address)
	}
	return p
}

func (p *pod) start(t *testing.T) {
	m, err := member.Start(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	view := m.View()
	p.options.Address = view.Members[slices.IndexFunc(view.Members, func(i member.Info) bool { return i.ID == view.Self })].Address.String()
	next := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, err := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "%s %d %v %s", p.name, size, err, r.Trailer.Get("Checksum"))
	})
	p.handler.Store(&memberhttp.Handler{Member: m, Key: func(*http.Request) string { return "key" }, Next: next, Timeout: time.Minute})
}

func (p *pod) member() *member.Member { return p.handler.Load().Member }

// post sends a body, in chunks with a trailer if there is a checksum, and returns the reply's header.
func (p *pod) post(t *testing.T, size int, checksum, owner string) http.Header {
	t.Helper()
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, p.server.URL, strings.NewReader(strings.Repeat("x", size)))
	if checksum != "" {
		request.ContentLength, request.Trailer = -1, http.Header{"Checksum": {checksum}}
	}
	response, err := p.server.Client().Do(request)
	if err != nil {
		t.Error(err)
		return nil
	}
	defer response.Body.Close()
	got, _ := io.ReadAll(response.Body)
	if want := fmt.Sprintf("%s %d <nil> %s", owner, size, checksum); string(got) != want {
		t.Errorf("got %d %q, want %q", response.StatusCode, got, want)
	}
	return response.Header
}

func await(t *testing.T, done func() bool) {
	t.Helper()
	for end, tick := time.Now().Add(time.Minute), time.Tick(5*time.Millisecond); !done(); <-tick {
		if time.Now().After(end) {
			t.Fatal("timed out")
		}
	}
}

func TestGatewayPassesTrailersAndRepeatsNoHeader(t *testing.T) {
	owner := startPod(t, "owner", 1)
	gateway := startPod(t, "gateway", 0, owner)
	owner.post(t, 0, "", "owner")
	header := gateway.post(t, 64<<10, "abc", "owner")
	got, want := fmt.Sprint(header["X-Outer"], header["Vary"], header["Set-Cookie"]), "[owner] [Origin] [gateway=1 owner=1]"
	if got != want {
		t.Errorf("the headers are %s, want %s", got, want)
	}
}

// quietTime is how long an owner that has stopped may take to shut its server down.
const quietTime = 2 * time.Second

// The owner's server outlives its member.
func TestRaceRequestWaitsForAnOwnerThatHasClosed(t *testing.T) {
	t.Parallel()
	owner := newPod(t, "owner", 1)
	// With StartEmpty, Close announces nothing, so only the owner's reply shows that it has stopped.
	owner.options.State.StartEmpty = owner.options.State.Drop
	owner.start(t)
	other := startPod(t, "other", 1, owner)
	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	finished := make(chan http.Header)
	go func() { finished <- other.post(t, 64<<10, "abc", "owner") }()
	first := <-owner.arrivals
	if second := <-owner.arrivals; second.Sub(first) < quietTime {
		t.Errorf("after %v, a request was sent to a server that is about to shut down", second.Sub(first))
	}
	owner.start(t)
	<-finished
}

func TestNoRequestIsSentToAnOwnerThatHasAnnouncedItsStop(t *testing.T) {
	t.Parallel()
	owner := startPod(t, "owner", 1)
	other := startPod(t, "other", 1, owner)
	await(t, func() bool { return len(owner.member().View().Members) == 2 })
	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	await(t, func() bool { return other.member().View().Owner("key").Health == member.Failed })
	began, finished := time.Now(), make(chan http.Header)
	go func() { finished <- other.post(t, 10, "", "owner") }()
	if waited := (<-owner.arrivals).Sub(began); waited < quietTime {
		t.Errorf("after %v, a request was sent to a server that is about to shut down", waited)
	}
	owner.start(t)
	<-finished
}

// The view cannot tell a stop from a false suspicion, and a short Timeout leaves no time to wait and see.
func TestShortTimeoutAsksAStoppingOwnerOnlyOnce(t *testing.T) {
	t.Parallel()
	owner := startPod(t, "owner", 1)
	other := startPod(t, "other", 1, owner)
	await(t, func() bool { return len(owner.member().View().Members) == 2 })
	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	await(t, func() bool { return other.member().View().Owner("key").Health == member.Failed })
	handler := other.handler.Load()
	handler.Timeout = quietTime / 4
	var arrivals []time.Time
	for range 2 {
		reply := httptest.NewRecorder()
		handler.ServeHTTP(reply, httptest.NewRequest(http.MethodPost, "/", nil))
		if reply.Code != http.StatusServiceUnavailable {
			t.Errorf("got %d %q", reply.Code, reply.Body)
		}
		if len(owner.arrivals) > 0 {
			arrivals = append(arrivals, <-owner.arrivals)
		}
		if len(arrivals) == 0 {
			t.Fatal("the owner was not asked, although it might have served")
		}
	}
	if len(arrivals) == 2 && arrivals[1].Sub(arrivals[0]) < quietTime {
		t.Errorf("after %v, a request was sent to a server that is about to shut down", arrivals[1].Sub(arrivals[0]))
	}
}

// Shutdown leaves a connection open for 5 s if it has had no request yet, but drops a request on it.
func TestUnusedConnectionToAStoppedOwnerIsNotUsed(t *testing.T) {
	t.Parallel()
	owner := startPod(t, "owner", 1)
	other := startPod(t, "other", 1, owner)
	await(t, func() bool { return len(owner.member().View().Members) == 2 })
	// The transport keeps a connection whose request has ended during the dial.
	abandoned, cancel := context.WithCancel(t.Context())
	ended, dialed := make(chan struct{}), make(chan struct{})
	onDialed := sync.OnceFunc(func() { close(dialed) })
	transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		defer onDialed()
		cancel()
		<-ended
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	defer transport.CloseIdleConnections()
	server := httptest.NewServer(owner.server.Config.Handler) // without a ReadTimeout
	defer server.Close()
	handler := other.handler.Load()
	handler.Address = func(member.Info) string { return server.URL }
	handler.Transport, handler.Timeout = transport, 2*time.Second
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(abandoned, http.MethodPost, "/", nil))
	close(ended)
	<-dialed

	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	await(t, func() bool { return other.member().View().Owner("key").Health == member.Failed })
	_ = server.Config.Shutdown(abandoned) // it does not wait for the connection
	reply := httptest.NewRecorder()
	handler.ServeHTTP(reply, httptest.NewRequest(http.MethodPost, "/", strings.NewReader("x")))
	if reply.Code != http.StatusServiceUnavailable {
		t.Errorf("got %d %q", reply.Code, reply.Body)
	}
}

func TestWaitForAnOwnerDoesNotUseUpTheReadTimeout(t *testing.T) {
	t.Parallel()
	owner := startPod(t, "owner", 1)
	other := startPod(t, "other", 1, owner)
	backAt := time.Now().Add(2 * readTimeout)
	transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if time.Now().Before(backAt) {
			return nil, &net.OpError{Op: "dial", Err: io.ErrClosedPipe}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	defer transport.CloseIdleConnections()
	other.handler.Load().Transport = transport
	var posts sync.WaitGroup
	posts.Go(func() { other.post(t, 64<<10, "", "owner") })
	posts.Go(func() { other.post(t, 64<<10, "abc", "owner") })
	posts.Go(func() { other.post(t, 3<<20, "", "owner") })
	posts.Wait()
}

func TestMemberThatHasLeftFindsTheOwnerThroughAnother(t *testing.T) {
	first := startPod(t, "first", 1)
	last := startPod(t, "last", 1, first)
	gateway := startPod(t, "gateway", 0, first)
	await(t, func() bool { return len(gateway.member().View().Members) == 3 })
	for _, p := range []*pod{gateway, first} { // the gateway's view still has the first as the owner
		if err := p.member().Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	first.server.Close()
	gateway.post(t, 10, "", last.name)
}
