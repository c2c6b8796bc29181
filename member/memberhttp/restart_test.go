package memberhttp_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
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
	// posts and probes count the requests that have arrived.
	posts, probes atomic.Int32
}

func startPod(t *testing.T, name string, weight int, seeds ...*pod) *pod {
	p := newPod(t, name, weight, seeds...)
	p.start(t)
	return p
}

func newPod(t *testing.T, name string, weight int, seeds ...*pod) *pod {
	p := &pod{name: name}
	p.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions {
			p.probes.Add(1)
		} else {
			p.posts.Add(1)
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
	if got, want := fmt.Sprint(header["X-Outer"], header["Vary"], header["Set-Cookie"]), "[owner] [Origin] [gateway=1 owner=1]"; got != want {
		t.Errorf("the headers are %s, want %s", got, want)
	}
}

// The owner's server outlives its member, and the restart takes longer than the servers' ReadTimeout.
func TestRaceRequestsWaitForAnOwnerThatHasClosed(t *testing.T) {
	owner := newPod(t, "owner", 1)
	// With StartEmpty, Close announces nothing, so only the owner's reply shows that it has stopped.
	owner.options.State.StartEmpty = owner.options.State.Drop
	owner.start(t)
	other := startPod(t, "other", 1, owner)
	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	finished := make(chan http.Header)
	go func() { finished <- other.post(t, 64<<10, "", "owner") }()
	await(t, func() bool { return owner.probes.Load() > 0 })
	go func() { finished <- other.post(t, 64<<10, "abc", "owner") }()
	go func() { finished <- other.post(t, 3<<20, "", "owner") }()
	<-time.After(readTimeout * 3 / 2)
	if posts := owner.posts.Load(); posts != 1 {
		t.Errorf("%d requests were sent to a server that is about to shut down", posts)
	}
	owner.start(t)
	for range 3 {
		<-finished
	}
}

func TestNoRequestIsSentToAnOwnerThatHasAnnouncedItsStop(t *testing.T) {
	owner := startPod(t, "owner", 1)
	other := startPod(t, "other", 1, owner)
	await(t, func() bool { return len(owner.member().View().Members) == 2 })
	if err := owner.member().Close(); err != nil {
		t.Fatal(err)
	}
	await(t, func() bool { return other.member().View().Owner("key").Health == member.Failed })
	finished := make(chan http.Header)
	go func() { finished <- other.post(t, 3<<20, "", "owner") }()
	await(t, func() bool { return owner.probes.Load()+owner.posts.Load() > 0 })
	if owner.posts.Load() > 0 {
		t.Error("a request was sent to a server that is about to shut down")
	}
	owner.start(t)
	<-finished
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
