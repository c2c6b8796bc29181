package core

import (
	"strings"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
)

// This file decides whether a command is refused. route.go checks where its keys are.

// admit returns the error with which a command is refused, or nil. It makes Redis's checks in
// Redis's order: the command itself, that its keys are in one served slot, and that this node
// serves that slot. See getNodeByQuery in Redis and the cluster specification,
// https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/.
func (n *Node) admit(c *clients.Client, p *clients.Request) error {
	if p.Keys == clients.Malformed {
		if names := n.options.Names; names != nil {
			return names.Refusal(p.Args, p.Spec)
		}
		return command.Refusal(p.Args, p.Spec)
	}
	s := &c.Session
	if s.Sentinel {
		if err := command.AdmitOnSentinelPort(p.Spec, p.Args); err != nil {
			return err
		}
	}
	if !s.Unrestricted {
		if err := n.admitUser(s, p); err != nil {
			return err
		}
	}
	if s.Transaction.Open {
		if p.Spec.Flags.Has(command.NoMulti) {
			return command.NotInTransaction()
		}
		if p.Spec == execSpec {
			// EXEC is routed by the queued commands.
			p.Slot = c.QueueSlot
			p.Keys = c.QueueKeys
		}
	}
	if s.FollowsRedirects {
		if err := n.redirectToPrimary(c, p.Spec); err != nil {
			return err
		}
	}
	if p.Keys != clients.Keyless && !(p.Keys == clients.OneSlot && n.slots.Stable.Contains(p.Slot) && n.serving) {
		if err := n.redirect(c, p); err != nil {
			return err
		}
	}
	if n.gates.slowAdmit {
		if err := n.admitSlow(c, p); err != nil {
			return err
		}
	}
	if n.store.Status.RepliesWait && n.store.Commits.Newest() > 0 {
		n.waitForKeys(c, p)
	}
	if s.Subscribed() || s.Monitor {
		return command.AdmitListener(s, p.Spec)
	}
	return nil
}

// admitUser refuses a command if the client must authenticate first or its user lacks permission.
func (n *Node) admitUser(s *session.Session, p *clients.Request) error {
	switch {
	case !s.Admitted(n.access.users) && !p.Spec.Flags.Has(command.NoAuth):
		return command.AuthenticationRequired()
	case s.Transaction.Open && p.Spec.Flags.Has(command.NoMulti):
		return nil // admit refuses it for being inside MULTI
	}
	return n.context.Permit(p.Spec, p.Args)
}

// admitSlow makes the checks that are needed only while gates.slowAdmit is set: lease, maxmemory, a
// failed data log, the replica role and loading. For an admitted read it records what the replicas
// must confirm.
func (n *Node) admitSlow(c *clients.Client, p *clients.Request) error {
	if n.store.Status.LeaseTimedOut && n.usesData(c, p) {
		return redirect.ClusterDown
	}
	if n.memory.Limit > 0 {
		if err := n.admitMemory(c, p.Spec); err != nil {
			return err
		}
	}
	if err := n.writesRefused(); err != nil && c.ChangesData(p.Spec) {
		return err
	}
	if n.store.Status.LogFailed && n.needsCommit(c, p) {
		// Otherwise this reply and all later ones would wait until the disk recovers.
		return command.LogFailed(n.store.Log().Failure())
	}
	if (n.store.Status.BelowMinInSync || n.store.Status.Replica()) && c.ChangesData(p.Spec) {
		if n.store.Status.BelowMinInSync {
			return command.TooFewReplicas()
		}
		return command.WritesReplica()
	}
	if n.store.Status.ReserveReached && c.ChangesData(p.Spec) && !onlyDeletes(c, p.Spec) {
		return errDiskReserve
	}
	if n.Loading() && !allowedWhileLoading(p.Spec) {
		if c.Session.Subscribed() || c.Session.Monitor {
			if err := command.AdmitListener(&c.Session, p.Spec); err != nil {
				return err
			}
		}
		return command.ErrLoading
	}
	if n.store.Status.QuorumReads && n.usesData(c, p) {
		c.Out.Read = n.store.Commits.Reading()
	}
	return nil
}

// writesRefused returns why writes are refused because they would not be as durable as the settings
// promise, or nil.
func (n *Node) writesRefused() error {
	if n.cluster.Resetting() {
		return redirect.ClusterDown // CLUSTER RESET would take the keys out of the cluster
	}
	if reason := n.store.Log().Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if n.saves.RefusesWrites() {
		return command.SaveFailed()
	}
	return nil
}

// allowedWhileLoading reports whether a command runs while the data are loading: those that Redis
// allows, and the CLUSTER commands that do not depend on keys. CLUSTER MEET does, because the node
// may have to bring its keys into the other cluster.
func allowedWhileLoading(spec *command.Spec) bool {
	needsKeys := spec.UsesData() || spec.Name == "cluster|meet"
	return spec.Flags.Has(command.Loading) || (strings.HasPrefix(spec.Name, "cluster|") && !needsKeys)
}
