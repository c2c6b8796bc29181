package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
)

// The simulation has no servers outside the cluster, so the driver answers for them. The host that
// MIGRATE names says how, and no other host is found:
//
//	accepting  replies OK to each command, within the timeout
//	refusing   replies with an error to each command, within the timeout
//	silent     lets the timeout pass
//
//	2s input operator-1 owner-13006 MIGRATE refusing 6379 s{t0}1 0 100

// externalCall is the outcome of a call, and when the node will learn it.
type externalCall struct {
	at     time.Duration
	answer core.ServerAnswered
}

// callServer carries out a CallServer effect.
func (d *driver) callServer(call *core.Call) {
	answer := core.ServerAnswered{Number: call.Number}
	took := d.host.Moments("calls").At(d.env.Now()).Duration(0, call.Timeout)
	switch call.Host {
	case "accepting":
		answer.Replies = slices.Repeat([][]byte{[]byte("+OK")}, call.Replies)
	case "refusing":
		answer.Replies = slices.Repeat([][]byte{[]byte("-BUSYKEY Target key name already exists.")}, call.Replies)
	case "silent":
		answer.Failure = core.RepliesMissing
		took = call.Timeout
	default:
		answer.Failure = core.HostUnknown
		took = 0
	}
	d.calls = append(d.calls, externalCall{d.env.Now() + took, answer})
	slices.SortStableFunc(d.calls, func(a, b externalCall) int { return cmp.Compare(a.at, b.at) })
	d.host.After(took, tokenCalled)
}

// answerCall ends the call that is due first. Each call has a timer of its own.
func (d *driver) answerCall() {
	call := d.calls[0]
	d.calls = d.calls[1:]
	d.step(&call.answer)
}
