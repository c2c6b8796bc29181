package core

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/session"
)

// admit returns the error with which a command is refused, or nil. It makes Redis's checks in
// Redis's order: the command itself, that its keys are in one served slot, and that this node
// serves that slot. See getNodeByQuery in Redis and the cluster specification,
// https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/.
func (n *Node) admit(c *client, p *parsed) error {
	if p.keys == malformed {
		if names := n.options.Names; names != nil {
			return names.Refusal(p.args, p.row)
		}
		return command.Refusal(p.args, p.row)
	}
	s := &c.session
	if !s.Unrestricted {
		if err := n.admitUser(s, p); err != nil {
			return err
		}
	}
	if s.Transaction.Open {
		if p.row.Flags.Has(command.NoMulti) {
			return command.NotInTransaction()
		}
		if p.row == execRow {
			p.slot, p.keys = c.queueSlot, c.queueKeys // EXEC is routed by the queued commands
		}
	}
	if p.keys != keyless && !(p.keys == oneSlot && n.settled.Contains(p.slot) && n.serving) {
		if err := n.redirect(c, p); err != nil {
			return err
		}
	}
	if n.choosy {
		if err := n.admitChoosy(c, p); err != nil {
			return err
		}
	}
	if s.Subscribed() || s.Monitor {
		return command.AdmitListener(s, p.row)
	}
	return nil
}

// admitUser refuses a command if the client must authenticate first or its user lacks permission.
func (n *Node) admitUser(s *session.Session, p *parsed) error {
	switch {
	case !s.Admitted(n.users) && !p.row.Flags.Has(command.NoAuth):
		return command.AuthenticationRequired()
	case s.Transaction.Open && p.row.Flags.Has(command.NoMulti):
		return nil // admit refuses it for being inside MULTI
	}
	return n.context.Permit(p.row, p.args)
}

// admitSlow makes the checks that are needed only while gates.slowAdmit is set: lease, maxmemory, a
// failed data log, the replica role and loading. For an admitted command it records what the reply
// must wait for.
func (n *Node) admitChoosy(c *client, p *parsed) error {
	if n.lapsed && n.usesData(c, p) {
		return redirect.ClusterDown
	}
	if n.memoryBound > 0 {
		if err := n.admitMemory(c, p.row); err != nil {
			return err
		}
	}
	if err := n.keepsNoWrites(); err != nil && n.changesData(c, p.row) {
		return err
	}
	if n.commitsNothing() && !n.hiding && n.usesData(c, p) && n.findsEnded(c, p) {
		// Otherwise this reply and all later ones would wait until the disk recovers.
		return command.LogFailed(n.journal.Failure())
	}
	if (n.scarce || n.follows()) && n.changesData(c, p.row) {
		if n.scarce {
			return command.TooFewReplicas()
		}
		return command.WritesReplica()
	}
	if n.replay != nil && !servedLoading(p.row) {
		if c.session.Subscribed() || c.session.Monitor {
			if err := command.AdmitListener(&c.session, p.row); err != nil {
				return err
			}
		}
		return command.ErrLoading
	}
	if n.journal.Written() > 0 {
		n.show(c, p)
	}
	if n.confirming && n.usesData(c, p) {
		c.out.Read = n.copies.Confirm()
	}
	return nil
}

// writesRefused returns why writes are refused because they would not be as durable as the settings
// promise, or nil.
func (n *Node) keepsNoWrites() error {
	if n.cluster.Resetting() {
		return redirect.ClusterDown // CLUSTER RESET would take the keys out of the cluster
	}
	if reason := n.journal.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if n.savesInVain() {
		return command.SaveFailed()
	}
	return nil
}

// commitsStalled reports whether the data log has failed and nothing can commit until it recovers,
// not even through replicas.
func (n *Node) commitsNothing() bool {
	return n.journal.Failure() != "" && (n.syncsAlways() || n.journal.Counts() && !n.vouches())
}

// touchesExpired reports whether a command, or a command that EXEC would run, names an expired key
// or a hash with an expired field.
func (n *Node) findsEnded(c *client, p *parsed) bool {
	for key := range c.keysOf(p) {
		if value, _ := n.space.Peek(p.slot, key); value.AnyExpired(n.at.Wall) {
			return true
		}
	}
	return false
}

// changesData reports whether a command, or a command that EXEC would run, is a write.
func (n *Node) changesData(c *client, row *command.Spec) bool {
	if row == execRow {
		return slices.ContainsFunc(c.queue, func(q queuedCommand) bool { return q.row.Flags.Has(command.Write) })
	}
	return row.Flags.Has(command.Write)
}

// allowedWhileLoading reports whether a command runs while the data are loading: those that Redis
// allows, and the CLUSTER commands that do not depend on keys. CLUSTER MEET does, because the node
// may have to bring its keys into the other cluster.
func servedLoading(row *command.Spec) bool {
	return row.Flags.Has(command.Loading) || strings.HasPrefix(row.Name, "cluster|") && !asksForKeys(row) && row.Name != "cluster|meet"
}

// inspectsKeys reports whether a CLUSTER command depends on which keys exist.
func asksForKeys(row *command.Spec) bool {
	switch row.Name {
	case "cluster|countkeysinslot", "cluster|getkeysinslot", "cluster|flushslot", "cluster|flushslots", "cluster|addslots", "cluster|addslotsrange",
		"cluster|setslot", "cluster|reset":
		return true
	}
	return false
}

// lastWriteSeenBy returns the data log position that must be committed before the client may see
// the reply to a command: the last write to any of its keys. A command that uses data but names no
// key depends on every write.
func (n *Node) awaits(c *client, row *command.Spec, args [][]byte) (position uint64) {
	if row == nil {
		return 0
	}
	if row == execRow {
		for i := range c.queue {
			position = max(position, n.awaits(c, c.queue[i].row, c.queue[i].args))
		}
		return position
	}
	keys, _ := row.KeyPositions(args)
	for i := range keys.Count {
		position = max(position, n.journal.LastWrite(args[keys.At(i)]))
	}
	if keys.Count == 0 && (row.Flags&(command.ReadOnly|command.Write) != 0 || asksForKeys(row)) {
		return n.journal.Written()
	}
	return position
}
