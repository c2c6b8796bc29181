package core

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/session"
)

// admit checks what Redis checks before it runs a command, in the same order: the command itself, then that its keys
// are in one slot which somebody serves, then who does. See getNodeByQuery in Redis and the cluster specification,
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
			p.slot, p.keys = c.queueSlot, c.queueKeys // it goes where all that it will run goes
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

// admitUser refuses a command of a client that has to log in first, or whose user may not execute it.
func (n *Node) admitUser(s *session.Session, p *parsed) error {
	switch {
	case !s.Admitted(n.users) && !p.row.Flags.Has(command.NoAuth):
		return command.AuthenticationRequired()
	case s.Transaction.Open && p.row.Flags.Has(command.NoMulti):
		return nil // which is refused for that
	}
	return n.context.Permit(p.row, p.args)
}

// admitChoosy refuses a command for which there is no lease or no memory, which the log cannot take, or whose data are not there yet. Of the others it
// notes what their replies will wait for.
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
		return command.LogFailed(n.journal.Failure()) // else the reply, and all behind it, would wait for the disk to come back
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

// keepsNoWrites returns why writes are refused if they would not be kept on the disk as the settings promise it.
func (n *Node) keepsNoWrites() error {
	if n.cluster.Resetting() {
		return redirect.ClusterDown // the keys would leave the cluster with the node
	}
	if reason := n.journal.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if n.savesInVain() {
		return command.SaveFailed()
	}
	return nil
}

// commitsNothing reports whether the log has failed, and no change is committed until it is back: not even by the other members of the shard.
func (n *Node) commitsNothing() bool {
	return n.journal.Failure() != "" && (n.syncsAlways() || n.journal.Counts() && !n.vouches())
}

// findsEnded reports whether a command, or one of those that EXEC would run, names a key that is past its time, or has such a field.
func (n *Node) findsEnded(c *client, p *parsed) bool {
	for key := range c.keysOf(p) {
		if value, _ := n.space.Peek(p.slot, key); value.Due(n.at.Wall) {
			return true
		}
	}
	return false
}

// changesData reports whether a command, or one of those that EXEC would run, writes.
func (n *Node) changesData(c *client, row *command.Row) bool {
	if row == execRow {
		return slices.ContainsFunc(c.queue, func(q queuedCommand) bool { return q.row.Flags.Has(command.Write) })
	}
	return row.Flags.Has(command.Write)
}

// servedLoading reports whether a command is served while the data are loaded: what Redis serves then, and what is about the cluster. A node that is
// to meet another one may have to bring its keys along.
func servedLoading(row *command.Row) bool {
	return row.Flags.Has(command.Loading) || strings.HasPrefix(row.Name, "cluster|") && !asksForKeys(row) && row.Name != "cluster|meet"
}

// asksForKeys reports whether a command of the cluster looks at which keys there are.
func asksForKeys(row *command.Row) bool {
	switch row.Name {
	case "cluster|countkeysinslot", "cluster|getkeysinslot", "cluster|flushslot", "cluster|flushslots", "cluster|addslots", "cluster|addslotsrange",
		"cluster|setslot", "cluster|reset":
		return true
	}
	return false
}

// awaits returns up to where the journal must be committed before a client may see the reply to a command: the last write of each of its keys.
// A command that names no key and reads data sees all of them.
func (n *Node) awaits(c *client, row *command.Row, args [][]byte) (position uint64) {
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
