package shared

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/propose"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// Access is the part of the node that owns the users.
type Access interface {
	// LoadInto replaces users with those in the ACL file.
	LoadInto(users *acl.List) error
	// ShowPassword sets requirepass without changing the default user.
	ShowPassword(password string)
}

// Keeper keeps a node's users and settings equal to the shared ones.
type Keeper struct {
	// own has the node's own value for each name that is shared now.
	own []topology.Setting
	// ownPassword is the requirepass that belongs to the own value of defaultUser.
	ownPassword string
	// waiting are the functions to call after the next Apply.
	waiting []func()
	// currentIn is the cluster whose configuration had this boot at the last Apply, or zero. In any
	// other, the node's users may have been out of date.
	currentIn topology.ClusterID
	// version is that of the configuration at the last Apply.
	version uint64
	// changeNumber is that of the latest userChange at the last Apply.
	changeNumber int64
	// formerRules has each user's rules before its latest change, or "" if that has created it.
	formerRules map[string]string
	// steppedAt is the time of the latest step.
	steppedAt time.Duration
	// catchUpEnd is 0 unless the node is catching up after a stall.
	catchUpEnd time.Duration
	onCatchUp  func()
	// saved is the value of lastSave for which the node has written its ACL file.
	saved string
	// missedSave is set if that write has failed, so the file may still have deleted users.
	missedSave bool
	// draft is nil unless the running transaction has changed a shared value.
	draft *draft
	// applying is set during Apply, which the node calls again when its settings change.
	applying bool

	access   Access
	clients  *clients.Table
	proposer *propose.Proposer
	scripts  *scripting.Runner
	at       *step.Current
	settings *settings.Settings
	context  *command.Context
	cluster  *membership.Node
}

// New returns a keeper, which calls onCatchUp whenever CatchUpEnd changes.
func New(e *env.Env, table *clients.Table, proposer *propose.Proposer, scripts *scripting.Runner, access Access, onCatchUp func()) Keeper {
	saved, _ := e.Cluster.State().Setting(lastSave)
	return Keeper{
		saved: saved, access: access, clients: table, proposer: proposer, scripts: scripts, onCatchUp: onCatchUp,
		at: e.At, settings: e.Settings, context: e.Context, cluster: e.Cluster,
	}
}

func (k *Keeper) current() values { return values{k.settings, k.context.Users} }

func (k *Keeper) inClusterMode() bool { return k.cluster.State().Databases() == 0 }

// Initial returns the values that a cluster shares if this node creates it.
func (k *Keeper) Initial() []topology.Setting {
	if !k.settings.InitSharesUsers {
		return nil
	}
	return []topology.Setting{{Name: otherUsers, Value: k.current().get(otherUsers)}}
}

func indexOf(all []topology.Setting, name string) int {
	return slices.IndexFunc(all, func(set topology.Setting) bool { return set.Name == name })
}

// isShared reports whether the node uses the shared value of a name.
func (k *Keeper) isShared(name string) bool { return indexOf(k.own, name) >= 0 }

// Apply gives the node the configuration's shared values, and its own for the other names. It does
// nothing while a script is suspended, because new rules could stop that script between two writes.
// The node calls it again when the script ends, and likewise after a transaction that has a draft.
func (k *Keeper) Apply() {
	drafting := k.draft != nil && k.context.InTransaction
	if k.applying || drafting || k.scripts.Suspended() {
		return
	}
	k.applying = true
	k.closeDraft()
	var shared []topology.Setting
	if !k.settings.IgnoreShared {
		shared = k.cluster.State().Shared()
	}
	restored := k.releaseOwn(shared)
	k.logOverridden(shared)
	k.saveOwn(shared)
	k.install(slices.Concat(restored, shared))
	k.followSave()
	k.version = k.cluster.State().Version
	k.changeNumber = lastChangeIn(k.cluster.State()).number
	if k.cluster.BootRegistered() {
		k.currentIn = k.cluster.State().Cluster
	}
	k.applying = false

	waiting := k.waiting
	k.waiting = nil
	for _, resume := range waiting {
		resume()
	}
}

// whenApplied calls resume once the node uses the values of the current configuration.
func (k *Keeper) whenApplied(resume func()) {
	k.waiting = append(k.waiting, resume)
	k.Apply()
}

// releaseOwn removes and returns the own values of the names that are no longer shared.
func (k *Keeper) releaseOwn(shared []topology.Setting) (released []topology.Setting) {
	var kept []topology.Setting
	for _, own := range k.own {
		if indexOf(shared, own.Name) >= 0 {
			kept = append(kept, own)
		} else {
			released = append(released, own)
		}
	}
	k.own = kept
	if indexOf(released, defaultUser) >= 0 {
		k.access.ShowPassword(k.ownPassword)
	}
	return released
}

// RestoreOwn replaces the shared values in the given settings and users with the node's own.
func (k *Keeper) RestoreOwn(s *settings.Settings, users *acl.List) {
	for _, own := range k.own {
		_ = values{s, users}.set(own.Name, own.Value) // this release has written the value
	}
	s.RequirePass = k.settings.RequirePass
	if k.isShared(defaultUser) {
		s.RequirePass = k.ownPassword
	}
}

// saveOwn records the own values of the names that have become shared.
func (k *Keeper) saveOwn(shared []topology.Setting) {
	for _, set := range shared {
		if k.isShared(set.Name) {
			continue
		}
		k.own = append(k.own, topology.Setting{Name: set.Name, Value: k.current().get(set.Name)})
		if set.Name == defaultUser {
			k.ownPassword = k.settings.RequirePass
		}
	}
}

// differs reports whether the node has another value than set.
func (k *Keeper) differs(set topology.Setting) bool { return k.current().get(set.Name) != set.Value }

// logOverridden logs the names that have become shared with another value than the node's own.
func (k *Keeper) logOverridden(shared []topology.Setting) {
	var overridden []string
	for _, set := range shared {
		if !k.isShared(set.Name) && k.differs(set) {
			overridden = append(overridden, set.Name)
		}
	}
	if len(overridden) > 0 {
		names := step.LogField{Name: "settings", Value: strings.Join(overridden, ",")}
		k.at.Log(step.LogEvent{Event: step.SharedOverrides, Details: []step.LogField{names}})
	}
}

// install sets the values that differ from the node's.
func (k *Keeper) install(wanted []topology.Setting) {
	wanted = slices.DeleteFunc(wanted, func(set topology.Setting) bool { return !k.differs(set) })
	if len(wanted) == 0 {
		return
	}
	changed := *k.settings
	formerRules, formerCredentials := rulesByName(k.context.Users), credentials(k.context.Users)
	for _, set := range wanted {
		if err := (values{&changed, k.context.Users}).set(set.Name, set.Value); err != nil {
			k.logRefusal(set.Name + ": " + err.Error())
		}
	}
	if slices.ContainsFunc(wanted, holdsUsers) {
		k.recordFormerRules(formerRules)
		k.enforceUsers(formerCredentials)
	}
	if changed == *k.settings {
		return
	}
	changed.LastSet = "" // no client has asked to reload a file
	if err := k.context.Server.Reconfigure(&changed); err != nil {
		k.logRefusal(err.Error())
		return
	}
	*k.settings = changed
	k.context.Server.SettingsChanged()
}

func (k *Keeper) logRefusal(reason string) {
	k.at.Log(step.LogEvent{Event: step.SharedRefused, Details: []step.LogField{{Name: "reason", Value: reason}}})
}

// enforceUsers closes the clients of deleted users, and those with a subscription that is no longer
// allowed. A node that has missed a change also closes those whose credential is no longer valid,
// because they may have logged in with it after that change.
func (k *Keeper) enforceUsers(former map[*acl.User][]string) {
	users := k.context.Users
	hasMissed := k.hasMissedChange()
	for _, c := range k.clients.ByID {
		if c == nil || c.Session.User == nil {
			continue
		}
		s := &c.Session
		isRevoked := hasMissed && mayBeRevoked(&s.Login, former[s.User])
		if !isRevoked && s.UsersOr(users).Has(s.User) && !s.HasForbiddenSubscription() {
			continue
		}
		s.LogOut(users)
		if c.RepliesOwed > 0 || s.LastCommand == "cluster|meet" { // it may be the cause
			s.CloseAfterReply = true
			k.clients.CloseOnceAnswered(c)
		} else {
			k.clients.CloseLater(c)
		}
	}
	k.context.Server.UsersChanged()
}
