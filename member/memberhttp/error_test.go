package memberhttp_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/memberhttp"
	"github.com/ember-cluster/ember/member/replicated"
)

// An echo is a state that returns each entry.
type echo struct{}

func (*echo) Apply(entry []byte) []byte { return entry }
func (*echo) Export(io.Writer) error    { return nil }
func (*echo) Import(io.Reader) error    { return nil }

// startReplicated starts a member whose server writes each request's body, and replies with its
// name and the result. It calls before first.
func startReplicated(t *testing.T, name string, before func(*replicated.Member[echo]), seeds ...string) (*replicated.Member[echo], string) {
	server := httptest.NewUnstartedServer(nil)
	m, err := replicated.Start(t.Context(), replicated.Options[echo]{
		Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: seeds, Metadata: server.Listener.Addr().String(), Replicas: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	write := func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		before(m)
		result, err := m.Write(r.Context(), r.URL.Path, body)
		if err != nil {
			memberhttp.Error(w, r, err)
			return
		}
		fmt.Fprintf(w, "%s has %s", name, result)
	}
	key := func(r *http.Request) string { return r.URL.Path }
	server.Config.Handler = &memberhttp.Handler{Replicated: m, Key: key, Next: http.HandlerFunc(write)}
	server.Start()
	t.Cleanup(server.Close)
	if err := m.WaitInSync(t.Context()); err != nil {
		t.Fatal(err)
	}
	return m, server.URL
}

func TestRequestFollowsAHandoverThatOvertakesIt(t *testing.T) {
	primary, _ := startReplicated(t, "a", func(m *replicated.Member[echo]) { m.Close() })
	_, replica := startReplicated(t, "b", func(*replicated.Member[echo]) {}, primary.View().Members[0].Address.String())
	response, err := http.Post(replica+"/key", "text/plain", strings.NewReader("the body"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if reply, _ := io.ReadAll(response.Body); string(reply) != "b has the body" {
		t.Errorf("the reply is %s: %s", response.Status, reply)
	}
}

func TestErrorTellsAnUnknownOutcomeFromARefusal(t *testing.T) {
	for err, want := range map[error]int{
		member.ErrUnknown:           http.StatusBadGateway,
		replicated.ErrEntryTooLarge: http.StatusRequestEntityTooLarge,
		context.DeadlineExceeded:    http.StatusServiceUnavailable,
		&member.NotOwnerError{}:     http.StatusServiceUnavailable, // there is no Handler
	} {
		w := httptest.NewRecorder()
		if memberhttp.Error(w, httptest.NewRequest(http.MethodPost, "/", nil), err); w.Code != want {
			t.Errorf("%v gives %d, want %d", err, w.Code, want)
		}
	}
}
