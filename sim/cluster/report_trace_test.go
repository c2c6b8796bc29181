package cluster

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
)

func TestDescribe(t *testing.T) {
	set := resp.AppendCommand(nil, []byte("SET"), []byte("k"), []byte("v"))
	for _, c := range []struct {
		port uint16
		data string
		want string
	}{
		{ClientPort, string(set), `"SET k v"`},
		{ClientPort, string(set) + string(set), `"SET k v; SET k v"`},
		{ClientPort, string(set[:9]), ""},
		{ClientPort, "+OK\r\n:7\r\n", "→ OK; 7"},
		{ClientPort, "*1\r\n$1\r\nx\r\n", `"x"`},
		{ClientPort, "\x00\x01", ""},
		{BusPort, "GET / HTTP/1.1", "part of a message"},
		{BusPort, "EM", "part of a message"},
	} {
		if got := (program{}).Describe(sim.EventStreamData, c.port, []byte(c.data)); got != c.want {
			t.Errorf("%q on port %d: got %q, want %q", c.data, c.port, got, c.want)
		}
	}
	if got := (program{}).Describe(sim.EventDatagram, BusPort, []byte("GET / HTTP/1.1")); got != "damaged: wire: bad magic at byte 0" {
		t.Errorf("an invalid datagram: %q", got)
	}
}

func TestTheTraceDecodesTraffic(t *testing.T) {
	config, plan := smallRun(9)
	var trace bytes.Buffer
	config.Trace = &trace
	mustRun(t, config, plan)
	for _, words := range []string{`"SET s`, "→ OK", "ping", "ack", "consensus", "HELLO 3 SETNAME client-1/1"} {
		if !strings.Contains(trace.String(), words) {
			t.Errorf("the trace lacks %q", words)
		}
	}
}

// The nodes' log events appear in the trace, with host names.
func TestTheTraceHasTheLogOfTheNodes(t *testing.T) {
	config, plan := smallRun(11)
	config.Chaos = 20 * time.Second
	plan.Faults = []sim.Fault{{At: time.Second, Kind: sim.FaultPause, Hosts: []string{"node-3"}, For: 15 * time.Second}}
	var trace bytes.Buffer
	config.Trace = &trace
	mustRun(t, config, plan)
	for _, line := range []string{
		`node-1 +note log: notice a node does not answer and is suspected node=node-3 address=\S+ slots=\S+`,
		`node-1 +note log: warning a node has failed node=node-3 `,
		`node-2 +note log: warning Cluster state changed: fail slots_of_failed_nodes=\S+ failed_nodes=1 such_as=node-3\n`,
		`node-1 +note log: notice a node is back node=node-3 `,
		`node-2 +note log: notice Cluster state changed: ok after=\S+s\n`,
	} {
		if !regexp.MustCompile(line).Match(trace.Bytes()) {
			t.Errorf("the trace has no line like %s", line)
		}
	}
}
