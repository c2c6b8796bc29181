package clients

import (
	"bytes"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// WatchProtocol checks that clients can use each reply, and that redirects lead to the owner. These
// checks are so cheap that unchecked runs have them too.
func WatchProtocol(run *facts.Run) {
	run.Unusable.Subscribe(func(r facts.UnusableReply) {
		if r.Request == nil {
			run.Failf("reply", "%v sent %s the malformed or unrequested reply %v", r.From, r.Client, r.Reply)
		} else {
			run.Failf("reply", "%v sent %s an unexpected reply after %q: %v", r.From, r.Client, r.Request, r.Reply)
		}
	})
	run.Relayed.Subscribe(func(r facts.RelayedReply) {
		has := func(code string) bool { return bytes.Contains(r.Reply.Str, []byte(code)) }
		if r.Reply.Kind == resp.KindError && (has("READONLY ") || has("MASTERDOWN ")) {
			run.Failf("primary port", "%v replied %v on the primary port", r.From, r.Reply)
		}
	})
	run.ReplicaFlushed.Subscribe(func(r *facts.ReplicaRead) {
		if r.Log.By == r.To && r.Epoch > 0 && r.Epoch == r.To.ReplicaEpoch() {
			r.To.Failf("replica read", "ran FLUSHALL in a script as a replica")
		}
	})
	run.Redirected.Subscribe(func(r facts.Redirect) {
		if tooManyRedirects(run, &r) {
			run.Failf("redirects", "%q was redirected in vain, last from %v to %v, although the nodes should agree on the slot's owner",
				r.Args, r.From, r.To)
		}
	})
}

// knowsAddresses reports whether no redirect may name an address that its node has left.
func knowsAddresses(run *facts.Run) bool {
	return !run.Oracle.Excuses(spec.Redirects, spec.Case{To: run.Now()})
}

// tooManyRedirects judges a redirect. If the configuration never changes or has become stable, the
// first must reach the owner. watchRedirects judges the other cases.
func tooManyRedirects(run *facts.Run, r *facts.Redirect) bool {
	ownerIsKnown := run.Stable || (!run.Reconfigures && knowsAddresses(run))
	return ownerIsKnown && (r.InARow > 1 || r.From == r.To)
}
