package shared

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// The reply to a change waits only for the nodes that answer. This file keeps a revoked user out of
// the others:
//
//   - A node that has started, or has stood still, holds its clients until it has caught up.
//   - A node that applies a change late closes the clients that may have logged in meanwhile with a
//     password that was no longer valid. A node that applies it in time closes none, as in Redis.

const (
	// lastChange is the cluster-wide setting that holds a userChange.
	lastChange = "acl-changed"
	// maxDelay is how late a node may apply a change without having missed it. The reply waits that
	// long for a member.
	maxDelay = time.Second
	// A node has stood still if it has made no step for minStall, and its cluster protocols are
	// overdue by minOverdue. The latter tells it from an idle node.
	minStall, minOverdue = maxDelay / 2, maxDelay / 10
	// catchUpTimeout limits how long clients wait after a stall, because there may be no majority.
	catchUpTimeout = time.Second
)

// userChange identifies the latest change of the shared users.
type userChange struct {
	// number counts the changes, and wall is when the latest was proposed, in Unix milliseconds.
	number, wall int64
}

func lastChangeIn(state *topology.State) (c userChange) {
	text, _ := state.Setting(lastChange)
	_, _ = fmt.Sscan(text, &c.number, &c.wall) // both stay 0 until the first change
	return c
}

func (k *Keeper) announceChange(basis *topology.State) topology.Command {
	return topology.SetSetting{Name: lastChange, Value: fmt.Sprint(lastChangeIn(basis).number+1, k.at.Wall)}
}

// hasMissedChange reports whether the users that the node is about to replace may have been out of
// date for a while.
func (k *Keeper) hasMissedChange() bool {
	state := k.cluster.State()
	last := lastChangeIn(state)
	isLate := last.number == k.changeNumber+1 && k.at.Wall-last.wall > maxDelay.Milliseconds()
	return k.currentIn != state.Cluster || last.number > k.changeNumber+1 || isLate
}

// credentialsOf returns a user's ways to log in. An enabled user may also do so with a certificate.
func credentialsOf(user *acl.User) []string {
	if !slices.Contains(user.Flags(), "on") {
		return nil
	}
	return append([]string{session.Certificate}, user.Credentials()...)
}

// credentials returns those of each user.
func credentials(users *acl.List) map[*acl.User][]string {
	all := map[*acl.User][]string{}
	for _, user := range users.Users() {
		all[user] = credentialsOf(user)
	}
	return all
}

// mayBeRevoked reports whether a client may have logged in with a credential that its user has just
// lost. former has the user's credentials before that change.
func mayBeRevoked(login *session.Login, former []string) bool {
	current := credentialsOf(login.User)
	wasOpen := slices.Contains(former, login.User.OpenCredential())
	isAdmitted := login.Authenticated || wasOpen
	if !isAdmitted || login.User.Open() || slices.Contains(current, login.Credential) {
		return false
	}
	return slices.ContainsFunc(former, func(credential string) bool { return !slices.Contains(current, credential) })
}

// GuardsLogins reports whether clients must wait while the node may lack a change of the users. In
// standalone mode they need not, because the primary's lease already covers that.
func (k *Keeper) GuardsLogins() bool { return k.sharesUsers() && k.inClusterMode() }

// CatchUpEnd returns until when clients wait for the node to catch up after a stall, or 0.
func (k *Keeper) CatchUpEnd() time.Duration { return k.catchUpEnd }

// BeginStep starts to catch up if the node has stood still. due is when its cluster protocols had
// to run.
func (k *Keeper) BeginStep(due time.Duration) {
	now := k.at.Now
	hasStalled := now-k.steppedAt >= minStall && now-due >= minOverdue
	k.steppedAt = now
	switch {
	case hasStalled && k.GuardsLogins() && len(k.cluster.State().Nodes()) > 1:
		k.catchUp()
	case k.catchUpEnd != 0 && k.catchUpEnd <= now:
		k.catchUpEnd = 0
		k.onCatchUp()
	}
}

// catchUp proposes a change without effect. Once raft has committed it, the node has all earlier
// changes.
func (k *Keeper) catchUp() {
	end := k.at.Now + catchUpTimeout
	k.catchUpEnd = end
	k.onCatchUp()
	k.cluster.ProposeWithOutcome(topology.SetShared{}, func(_ uint64, err error) {
		if err == nil && k.catchUpEnd == end {
			k.catchUpEnd = 0
			k.onCatchUp()
		}
	})
}
