package logdriver

import "github.com/ember-cluster/ember/core/step"

// Replies decides which of a node's replies the driver drops. A reply need not wait for the record
// of its write, so it must not be sent if the log has rejected that record. The zero value is ready
// for use.
type Replies struct {
	// dropping is set for the rest of a step once a log has rejected an acknowledged record.
	dropping bool
	// unanswered has the clients of the dropped replies, until the failure is reported.
	unanswered []step.ClientID
}

// Rejected records that a log has rejected records of the current step. acknowledged is whether
// one of them had Effect.Acknowledged.
func (r *Replies) Rejected(acknowledged bool) { r.dropping = r.dropping || acknowledged }

// Drop is called for each reply, and reports whether the driver must drop it.
func (r *Replies) Drop(client step.ClientID) bool {
	if r.dropping {
		r.unanswered = append(r.unanswered, client)
	}
	return r.dropping
}

// EndStep is called after the last effect of each step.
func (r *Replies) EndStep() { r.dropping = false }

// TakeUnanswered returns LogFailed.Unanswered: the clients whose replies were dropped since the
// last call.
func (r *Replies) TakeUnanswered() *[]step.ClientID {
	clients := r.unanswered
	r.unanswered = nil
	return &clients
}
