package ownership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Upgrade enables labels in a cluster that an earlier release has founded. The raft leader tries
// periodically, and so does any node that is asked to begin a migration:
//
//	no slot is migrating ─► every member confirms, at one version ─► EnableLabels at that version
//
// Until then all nodes write the old formats. They finish running migrations but begin none,
// because only labels could tell a second copy of a slot from the first.
type Upgrade struct {
	// running counts the attempts in progress.
	running int
	// nextAt is the earliest time for the leader's next attempt.
	nextAt time.Duration
	// blocker is the member that last failed to confirm. It is asked first, so that a long upgrade
	// costs one message per attempt.
	blocker wire.NodeID
	// logged is the last obstacle that the leader has logged.
	logged string
	// ready returns why this node's data are not ready for labels, or nil.
	ready func() error

	at       *step.Current
	settings *settings.Settings
	cluster  *membership.Node
}

// retryInterval is the time between two attempts of the leader.
const retryInterval = time.Second

// probe is the question that asks a member for its confirmation. An earlier release closes the
// stream on a command that it cannot decode, so the probe is one that it knows and agrees to. For
// the same reason a confirmation is the objection errConfirmed.
var probe = topology.SetSetting{Name: "slot-labels", Value: "yes"}

const (
	errConfirmed command.Error = "OK slot-labels"
	errHeld      command.Error = "has cluster-hold-upgrade set"
	// ErrUpgrading refuses a migration that a node of an earlier release wants to begin.
	ErrUpgrading command.Error = "ERR No slot migration can begin until all nodes run the same release"
)

// NewUpgrade returns a node's Upgrade. ready returns why its data are not ready for labels, or nil.
func NewUpgrade(e *env.Env, ready func() error) Upgrade {
	return Upgrade{ready: ready, at: e.At, settings: e.Settings, cluster: e.Cluster}
}

// Deadline returns when Advance has something to do, or step.Never.
func (u *Upgrade) Deadline() time.Duration {
	c := u.cluster
	if c.State().Labeled() || u.running > 0 || u.settings.HoldUpgrade || c.Consensus().Leader() != c.ID() || !c.BootDurable() {
		return step.Never
	}
	return u.nextAt
}

// Advance makes the leader's next attempt, if it is due.
func (u *Upgrade) Advance() {
	if u.Deadline() > u.at.Now {
		return
	}
	u.attempt(func(obstacle string) {
		if obstacle != "" && obstacle != u.logged {
			u.at.Log(step.LogEvent{Event: step.UpgradeWaits, Details: []step.LogField{{Name: "reason", Value: obstacle}}})
		}
		u.logged = obstacle
	})
}

// Require calls done once the cluster uses labels, or with the reason why it cannot yet.
func (u *Upgrade) Require(done func(error)) {
	if u.cluster.State().Labeled() {
		done(nil)
		return
	}
	u.attempt(func(obstacle string) {
		if u.cluster.State().Labeled() {
			done(nil)
		} else {
			done(command.Error("ERR No slot migration can begin until the cluster's upgrade is complete: " + obstacle))
		}
	})
}

// attempt tries to enable labels, and calls done with the obstacle, or "" if it succeeded.
func (u *Upgrade) attempt(done func(obstacle string)) {
	u.running++
	finish := func(obstacle string) {
		u.running, u.nextAt = u.running-1, u.at.Now+retryInterval
		done(obstacle)
	}
	var first []wire.NodeID
	if _, member := u.cluster.State().Node(u.blocker); member {
		first = append(first, u.blocker)
	}
	u.ask(first, finish, func() {
		if u.cluster.State().Migrating() {
			finish("earlier migrations must be finished or cancelled first")
			return
		}
		change := topology.EnableLabels{Version: u.cluster.State().Version}
		u.ask(u.cluster.MemberIDs(), finish, func() { u.propose(change, finish) })
	})
}

func (u *Upgrade) propose(change topology.EnableLabels, done func(obstacle string)) {
	finish := func(result topology.Result, err error) {
		switch {
		case err != nil:
			done(strings.TrimPrefix(err.Error(), "ERR "))
		case result.Err != nil:
			done("the configuration has changed meanwhile")
		default:
			done("")
		}
	}
	if err := u.cluster.Propose(change, finish); err != nil {
		finish(topology.Result{}, err)
	}
}

// ask asks members for their confirmation. It calls refused with the first obstacle, or confirmed.
func (u *Upgrade) ask(members []wire.NodeID, refused func(obstacle string), confirmed func()) {
	missing := len(members) + 1
	answered := func(id wire.NodeID, err error) {
		switch {
		case missing == 0:
		case err != errConfirmed:
			missing, u.blocker = 0, id
			refused(fmt.Sprintf("node %v %s", id, describe(err)))
		default:
			if missing--; missing == 0 {
				confirmed()
			}
		}
	}
	question := topology.AppendCommand(wire.AppendUvarint(nil, u.cluster.State().Version), probe)
	for _, id := range members {
		switch {
		case missing == 0:
		case id == u.cluster.ID():
			answered(id, u.answer())
		case u.cluster.Health(id) == topology.Failed:
			answered(id, command.Error("has failed: start it again, or remove it with CLUSTER FORGET"))
		default:
			u.cluster.SendRequest(id, membership.ObjectionCheck, question, func(_ uint64, err error) { answered(id, err) })
		}
	}
	answered(wire.NodeID{}, errConfirmed)
}

// describe turns a member's answer into the predicate of a sentence about it.
func describe(answer error) string {
	switch {
	case answer == nil:
		return "runs an earlier release"
	case answer == membership.ErrUnanswered:
		return "does not answer"
	case strings.HasPrefix(answer.Error(), "ERR "):
		return "is not ready: " + strings.TrimPrefix(answer.Error(), "ERR ")
	}
	return answer.Error()
}

// answer returns this node's answer to the probe.
func (u *Upgrade) answer() error {
	if u.settings.HoldUpgrade {
		return errHeld
	}
	return cmp.Or[error](u.cluster.Fenced(), u.ready(), errConfirmed)
}

// Objection returns this node's answer if a member's question concerns the upgrade, or else nil.
func (u *Upgrade) Objection(change topology.Command) error {
	switch c := change.(type) {
	case topology.SetSetting:
		if c == probe {
			return u.answer()
		}
	case topology.BeginMigration: // only earlier releases ask
		return ErrUpgrading
	}
	return nil
}

// BeginsMigration reports whether a change would create a second copy of a slot.
func BeginsMigration(state *topology.State, change topology.Command) bool {
	switch c := change.(type) {
	case topology.BeginMigration:
		return true
	case topology.MarkMigrating:
		_, result := state.Apply(c)
		return result.Changed || result.Err != nil // the state may be outdated
	case topology.Batch:
		return slices.ContainsFunc(c.Commands, func(one topology.Command) bool { return BeginsMigration(state, one) })
	}
	return false
}
