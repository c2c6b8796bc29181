package cluster

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
)

// Invariant: a blocking command does not block past its timeout. The timeout begins when the node
// first executes the command, which a pause, a migration or backpressure may delay. The
// linearizability check verifies that it returns nil only after the full timeout (see
// Operation.minWait).
//
// Such a delay ends too: the node holds a client only while the reason lasts (Inspector.Check), it
// executes the commands of a client that it does not hold, and a converged node holds no writes
// (check_quiescence.go).

// timeoutSlack allows for the rounding of a timeout to milliseconds.
const timeoutSlack = 2 * time.Millisecond

// timeoutOf returns the timeout of a blocking command, or 0 if it has none.
func timeoutOf(spec *command.Spec, args [][]byte) time.Duration {
	if !spec.Flags.Has(command.Blocking) {
		return 0
	}
	texts := make([]string, len(args))
	for i, arg := range args {
		texts[i] = string(arg)
	}
	timeout, _ := blockTimeout(spec, texts)
	return timeout
}

// checkTimeouts checks, after a step, that the node has resumed each client that it has released,
// and that it will wake in time for each blocked client.
func (m *monitor) checkTimeouts() {
	node := m.d.node
	for client, conn := range m.clients.connections {
		if conn == nil || len(conn.requests) == 0 {
			continue
		}
		if core.Inspect(node).IgnoresInput(core.ClientID(client), conn.answered+uint64(len(conn.requests))) {
			m.fail("waiting", "has not executed %s, although its client waits for nothing",
				conn.requests[len(conn.requests)-1].name())
		}
		r := &conn.requests[0]
		if r.timeout == 0 || r.executions == 0 || node.ScriptSuspended() ||
			!core.Inspect(node).WaitsForKeys(core.ClientID(client), conn.answered+1) {
			continue
		}
		if late := node.NextDeadline() - r.executedAt - r.timeout; late > timeoutSlack {
			m.fail("waiting", "keeps a client blocked in %s %q until at least %v after its timeout of %v",
				r.name(), r.keys, late, r.timeout)
		}
	}
}
