package cluster

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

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
