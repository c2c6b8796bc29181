package shared

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

const (
	errIgnored       command.Error = "ERR This change cannot be made for all nodes while this one has ignore-shared-settings set"
	errInTransaction command.Error = "ERR A change of the users or settings of all nodes cannot be part of a transaction"
	errRevoked       command.Error = "NOPERM The user has lost the right to make this change before it could be committed"
	errFileOpens     command.Error = "ERR The ACL file would remove the default user's password on all nodes. " +
		"Give that user a password in the file, or first send CONFIG SET requirepass \"\""
)

// namesIn returns the names of the values that a command changes for all members. It returns nil if
// the command concerns only this node.
func (k *Keeper) namesIn(s *session.Session, spec *command.Spec, args [][]byte) (names []string) {
	switch spec.Name {
	case "config|set":
		for pair := range slices.Chunk(args[2:], 2) {
			if name := settings.CanonicalName(string(pair[0])); isSharedSetting(name) {
				names = append(names, name)
			}
		}
	case "acl|setuser":
		names = []string{otherUsers}
		if string(args[2]) == acl.DefaultName {
			names = []string{defaultUser}
		}
	case "acl|deluser":
		names = []string{otherUsers}
	case "acl|load":
		names = []string{defaultUser, otherUsers}
	}
	if !s.PrimaryPort && !slices.ContainsFunc(names, k.isShared) {
		return nil
	}
	return names
}

// AdmitTransaction refuses a transaction that changes a shared value. Raft commits that change
// apart from the writes, so either could take effect without the other.
func (k *Keeper) AdmitTransaction(c *clients.Client) error {
	if k.upgrading() {
		return nil
	}
	for i := range c.Queue {
		q := &c.Queue[i]
		sets := q.Spec.Flags.Has(command.Admin) && k.namesIn(&c.Session, q.Spec, q.Args) != nil
		drops := q.Spec.Name == "cluster|shared" && len(q.Args) > 2
		if sets || drops {
			return errInTransaction
		}
	}
	return nil
}

// request is a client's command that changes shared values.
type request struct {
	client *clients.Client
	// user is the one as which the client has sent the command.
	user *acl.User
	spec *command.Spec
	args [][]byte
	// names are the values that it sets, and drops those that it no longer shares.
	names, drops []string
	// result and reply are those of the latest run on a copy.
	result values
	reply  []byte
	done   membership.Outcome
}

// Share takes over a command that changes users or settings for all members, and reports whether it
// has.
func (k *Keeper) Share(ctx *command.Context) bool {
	names := k.namesIn(ctx.Session, ctx.Row, ctx.Args)
	if names == nil {
		return false
	}
	if k.upgrading() { // programs that make such a change must keep working meanwhile
		changed := step.LogField{Name: "settings", Value: strings.Join(names, ",")}
		k.at.Log(step.LogEvent{Event: step.NotShared, Details: []step.LogField{changed}})
		return false
	}
	r := k.newRequest(ctx)
	r.names = names
	err := k.runOnCopy(r)
	if err == nil && ctx.InTransaction { // it has cleared ignore-shared-settings since EXEC
		err = errInTransaction
	}
	if err == nil && k.unavailable() != nil && !k.changesAnything(r) {
		return false // programs set values at their start, just to be sure of them
	}
	err = cmp.Or(err, k.unavailable())
	if err == nil {
		err = k.setLocalPart(r)
	}
	if err != nil {
		ctx.Reply.Error(err.Error())
		return true
	}
	k.submit(r)
	return true
}

// Drop implements CLUSTER SHARED DROP. It also works on a node that ignores the shared values,
// because that is how an operator regains access.
func (k *Keeper) Drop(ctx *command.Context, names []string) {
	if err := k.cluster.Fenced(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	r := k.newRequest(ctx)
	r.drops = names
	r.reply = command.OutcomeReply(nil)
	k.submit(r)
}

func (k *Keeper) newRequest(ctx *command.Context) *request {
	return &request{client: k.clients.Current, user: ctx.Session.User, spec: ctx.Row, args: clients.CloneArguments(ctx.Args)}
}

// submit proposes a request, and makes its client wait for the outcome.
func (k *Keeper) submit(r *request) {
	r.done = k.proposer.PromiseReplyAs(func(err error) []byte {
		if err != nil {
			return command.OutcomeReply(err)
		}
		return r.reply
	})
	k.propose(r)
}

// upgrading reports whether the cluster cannot store shared values yet.
func (k *Keeper) upgrading() bool { return k.cluster.State().Format() < topology.Format6 }

// unavailable returns why the node cannot share a value, or nil.
func (k *Keeper) unavailable() error {
	if k.settings.IgnoreShared {
		return errIgnored
	}
	return k.cluster.Fenced()
}

func (k *Keeper) changesAnything(r *request) bool {
	return slices.ContainsFunc(r.names, func(name string) bool { return r.result.get(name) != k.current().get(name) })
}

// copyServer is the node as a command sees it that runs on a copy of the users and settings.
type copyServer struct {
	command.Server
	access Access
	users  *acl.List
}

func (copyServer) Reconfigure(*settings.Settings) error { return nil }
func (copyServer) SettingsChanged()                     {}
func (copyServer) UsersChanged()                        {}
func (s copyServer) LoadUsers() error                   { return s.access.LoadInto(s.users) }

// run runs a request's command with other arguments, and returns its reply or its error.
func (r *request) run(args [][]byte, v values, server command.Server) (reply []byte, err error) {
	w := resp.Writer{Protocol: 2}
	r.spec.Run(&command.Context{
		Args: args, Row: r.spec, Reply: &w, Server: server, Settings: v.settings, Users: v.users,
		Session: &r.client.Session, Sessions: session.NewRegistry(nil),
	})
	if w.Buf[0] == '-' {
		return nil, command.Error(w.Buf[1 : len(w.Buf)-len("\r\n")])
	}
	return w.Buf, nil
}

// runOnCopy sets the result and the reply of a request, without changing the node.
func (k *Keeper) runOnCopy(r *request) (err error) {
	r.result, err = k.current().clone()
	if err != nil {
		return err
	}
	users := r.result.users
	r.reply, err = r.run(r.args, r.result, copyServer{k.context.Server, k.access, users})
	if err != nil {
		return err
	}
	if r.setsPassword() {
		users.SetDefaultPassword(r.result.settings.RequirePass)
	}
	// Loading a file that omits the default user resets it, even if requirepass is set.
	if r.loadsFile() && users.Default().Open() && !k.context.Users.Default().Open() {
		return errFileOpens
	}
	_, err = r.result.clone() // install would disable a user that it cannot recreate
	return err
}

func (r *request) loadsFile() bool { return r.spec.Name == "acl|load" }

func (r *request) setsPassword() bool {
	return r.spec.Name == "config|set" && slices.Contains(r.names, defaultUser)
}

// setLocalPart sets the parameters of a CONFIG SET that describe only this node. It does so before
// the proposal, because the driver may still refuse them.
func (k *Keeper) setLocalPart(r *request) error {
	if r.spec.Name != "config|set" {
		return nil
	}
	args := slices.Clone(r.args[:2])
	for pair := range slices.Chunk(r.args[2:], 2) {
		if !isSharedSetting(string(pair[0])) {
			args = append(args, pair...)
		}
	}
	if len(args) == 2 {
		return nil
	}
	_, err := r.run(args, k.current(), k.context.Server)
	return err
}

// propose proposes a request's result, on condition that the configuration is still the one from
// which the result was computed, and by whose users the client was authorized.
func (k *Keeper) propose(r *request) {
	change := topology.SetShared{Drop: r.drops}
	for _, name := range r.names {
		change.Set = append(change.Set, topology.Setting{Name: name, Value: r.result.get(name)})
	}
	basis := k.cluster.State()
	guarded := basis.Guard(change)
	// Raft could not even decode a change that is too large.
	if _, result := basis.Apply(guarded); result.Err != nil {
		r.done(0, result.Err)
		return
	}
	k.cluster.ProposeWithOutcome(guarded, func(version uint64, err error) {
		refusal, refused := errors.AsType[*topology.Refusal](err)
		overtaken := refused && refusal.Reason == topology.StaleVersion && version > basis.Version
		switch {
		case overtaken:
			k.whenApplied(func() { k.retry(r) })
		case err != nil:
			r.done(0, err)
		default:
			k.whenApplied(func() { k.finish(r, version) })
		}
	})
}

// retry computes a request's result again, from the change that has overtaken it.
func (k *Keeper) retry(r *request) {
	if r.client.Closed { // it may have sent a newer command since
		return
	}
	err := cmp.Or(k.authorize(r), k.cluster.Fenced())
	if err == nil && r.drops == nil {
		err = cmp.Or(k.unavailable(), k.runOnCopy(r))
	}
	if err != nil {
		r.done(0, err)
		return
	}
	k.propose(r)
}

// authorize checks that the client could still send a request. Otherwise a user could undo its own
// revocation, with a change that the revocation has overtaken.
func (k *Keeper) authorize(r *request) error {
	s := &r.client.Session
	loggedIn := s.User == r.user && s.Admitted(k.context.Users)
	if !loggedIn || !(&command.Context{Session: s}).Permits(r.spec, r.args) {
		return errRevoked
	}
	return nil
}

// finish answers a request that is committed and applied.
func (k *Keeper) finish(r *request, version uint64) {
	if r.setsPassword() {
		k.access.ShowPassword(r.result.settings.RequirePass)
	}
	for i, own := range k.own {
		if r.loadsFile() && slices.Contains(r.names, own.Name) {
			k.own[i].Value = r.result.get(own.Name)
		}
	}
	r.done(version, nil)
}
