package ownership

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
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

// Upgrade raises the format level (topology.Format) of a cluster that an earlier release has
// founded, one level at a time. The raft leader tries periodically:
//
//	every member confirms the next level, at one version ─► RaiseFormat at that version
//
// Level 3 brings labels. Below it nodes finish running migrations but begin none, because only
// labels could tell a second copy of a slot from the first. So that level also waits until no slot
// is migrating, and a node that is asked to begin a migration makes an attempt of its own.
type Upgrade struct {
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

// retryInterval is the time between two attempts of the leader. It does not wait for the end of an
// attempt, because a lost probe takes much longer to time out.
const retryInterval = time.Second

// probe returns the question that asks a member to confirm a level. An earlier release closes the
// stream on a command that it cannot decode, so the probe is one that it knows and agrees to. For
// the same reason a confirmation is the objection errConfirmed.
func probe(level topology.Format) topology.SetSetting {
	if level == topology.Format3 {
		return topology.SetSetting{Name: "slot-labels", Value: "yes"}
	}
	return topology.SetSetting{Name: "format-level", Value: strconv.Itoa(int(level))}
}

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
	complete := c.State().Format() == topology.NewestFormat()
	if complete || u.settings.HoldUpgrade || c.Consensus().Leader() != c.ID() || !c.BootDurable() {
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

// attempt tries to raise the level by one, and calls done with the obstacle, or "" if it succeeded.
func (u *Upgrade) attempt(done func(obstacle string)) {
	u.nextAt = u.at.Now + retryInterval
	level := u.cluster.State().Format() + 1
	finish := func(obstacle string) {
		if u.cluster.State().Format() >= level { // perhaps by a later attempt
			obstacle = ""
		}
		u.nextAt = u.at.Now + retryInterval
		done(obstacle)
	}
	var first []wire.NodeID
	if _, member := u.cluster.State().Node(u.blocker); member {
		first = append(first, u.blocker)
	}
	u.ask(first, level, finish, func() {
		if level == topology.Format3 && u.cluster.State().Migrating() {
			finish("earlier migrations must be finished or cancelled first")
			return
		}
		change := topology.RaiseFormat{To: level, Version: u.cluster.State().Version}
		u.ask(u.cluster.MemberIDs(), level, finish, func() { u.propose(change, finish) })
	})
}

func (u *Upgrade) propose(change topology.RaiseFormat, done func(obstacle string)) {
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

// ask asks members to confirm a level. It calls refused with the first obstacle, or confirmed.
func (u *Upgrade) ask(members []wire.NodeID, level topology.Format, refused func(obstacle string), confirmed func()) {
	missing := len(members) + 1
	answered := func(id wire.NodeID, err error) {
		switch {
		case missing == 0:
		case err != errConfirmed:
			missing = 0
			u.blocker = id
			refused(fmt.Sprintf("node %v %s", id, describe(err)))
		default:
			missing--
			if missing == 0 {
				confirmed()
			}
		}
	}
	question := topology.AppendCommand(wire.AppendUvarint(nil, u.cluster.State().Version), probe(level))
	for _, id := range members {
		switch {
		case missing == 0:
		case id == u.cluster.ID():
			answered(id, u.answer(level))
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

// answer returns this node's answer to the probe for a level that it supports.
func (u *Upgrade) answer(level topology.Format) error {
	switch {
	case u.settings.HoldUpgrade:
		return errHeld
	case level == topology.Format3:
		return cmp.Or[error](u.cluster.Fenced(), u.ready(), errConfirmed)
	}
	return cmp.Or[error](u.cluster.Fenced(), errConfirmed)
}

// Objection returns this node's answer if a member's question concerns the upgrade, or else nil.
func (u *Upgrade) Objection(change topology.Command) error {
	switch c := change.(type) {
	case topology.SetSetting:
		for level := topology.Format3; level <= topology.NewestFormat(); level++ {
			if c == probe(level) {
				return u.answer(level)
			}
		}
	case topology.BeginMigration: // only earlier releases ask
		return ErrUpgrading
	}
	return nil
}

// BeginsMigration reports whether a change may create a second copy of a slot. That includes opening
// a slot that is open now, because it may close before the change commits.
func BeginsMigration(change topology.Command) bool {
	switch c := change.(type) {
	case topology.BeginMigration, topology.MarkMigrating:
		return true
	case topology.Batch:
		return slices.ContainsFunc(c.Commands, BeginsMigration)
	}
	return false
}

// ResumesUnlabeledMigration reports whether a change only repeats the opening of a slot, in a cluster
// without labels. It cannot be proposed there, but a tool sends it to finish the migration.
func ResumesUnlabeledMigration(state *topology.State, change topology.Command) bool {
	if _, opens := change.(topology.MarkMigrating); !opens || state.Labeled() {
		return false
	}
	_, result := state.Apply(change)
	return !result.Changed && result.Err == nil
}
