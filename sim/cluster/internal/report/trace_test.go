package report

import (
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

func TestDescribe(t *testing.T) {
	set := resp.AppendCommand(nil, []byte("SET"), []byte("k"), []byte("v"))
	for _, c := range []struct {
		port uint16
		data string
		want string
	}{
		{layout.ClientPort, string(set), `"SET k v"`},
		{layout.ClientPort, string(set) + string(set), `"SET k v; SET k v"`},
		{layout.ClientPort, string(set[:9]), ""},
		{layout.ClientPort, "+OK\r\n:7\r\n", "→ OK; 7"},
		{layout.ClientPort, "*1\r\n$1\r\nx\r\n", `"x"`},
		{layout.ClientPort, "\x00\x01", ""},
		{layout.BusPort, "GET / HTTP/1.1", "part of a message"},
		{layout.BusPort, "EM", "part of a message"},
	} {
		if got := Program(nil).Describe(sim.EventStreamData, c.port, []byte(c.data)); got != c.want {
			t.Errorf("%q on port %d: got %q, want %q", c.data, c.port, got, c.want)
		}
	}
	got := Program(nil).Describe(sim.EventDatagram, layout.BusPort, []byte("GET / HTTP/1.1"))
	if got != "damaged: wire: bad magic at byte 0" {
		t.Errorf("an invalid datagram: %q", got)
	}
}
