package cluster

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: when a reply leaves the node, the writes that it shows are as safe as the settings
// promise, the primary had its lease when it read them, and the replicas and disks that WAIT and
// WAITAOF count have them.

// clientAccount is the monitor's account of the node's clients.
type clientAccount struct {
	// connections is indexed by client ID. An element is nil if the connection is not followed.
	connections []*tappedConnection
	// A reply need not wait for the disk for mutations whose count is at most unsynced, nor for
	// replicas for those up to unreplicated. The settings or the in-sync set did not require that
	// wait when the node applied them.
	unsynced, unreplicated uint64
	// libraries are the node's function libraries, and librariesAt is when it changed them.
	libraries   []byte
	librariesAt writeTime
}

type tappedConnection struct {
	tap.Connection
	// requests are the unanswered commands, and answered counts those before them.
	requests []request
	answered uint64
	// queued sums up the commands since MULTI.
	queued request
}

// request is a command that the node has received.
type request struct {
	spec *command.Spec
	keys []string
	slot slots.Slot
	// usesData is set if the command reads or writes data, and usesAll if it may read any key.
	usesData, usesAll bool
	// forces is set for CLUSTER FAILOVER TAKEOVER.
	forces bool
	// urges is set for CLUSTER FAILOVER FORCE.
	urges bool
	// after counts the mutations before the command arrived.
	after uint64
	// executions counts how often the node has executed it. A blocking command is retried.
	executions int
	// timeout is that of a blocking command, or 0. It counts from executedAt, the node's time at
	// the first execution.
	timeout, executedAt time.Duration

	// The remaining fields describe the last execution.

	// shows is the last mutation that the reply reveals, and wrote is set if the command made it.
	shows writeTime
	wrote bool
	// hidden is the write of the expiry floor that the reply reveals. revivable is set if the
	// command has hidden an expired key that the floor does not cover.
	hidden    writeTime
	revivable bool
	// stale says why the node must not have read its data, or is empty.
	stale string
	// confirmers are the in-sync members under read-consistency quorum. Before the node replies,
	// each replica among them must have answered a beacon that is later than stamp.
	confirmers []wire.NodeID
	stamp      time.Duration
	// changes is the count of changes of the settings.
	changes int
	// suspected is set if the last checkBlocked found a reason to answer the command.
	suspected bool
}

func (a *clientAccount) open(client core.ClientID) {
	for len(a.connections) <= int(client) {
		a.connections = append(a.connections, nil)
	}
	a.connections[client] = &tappedConnection{}
}

func (a *clientAccount) close(client core.ClientID) { a.connections[client] = nil }

// request returns the unanswered command with an ordinal, or nil.
func (a *clientAccount) request(client core.ClientID, ordinal uint64) *request {
	if ordinal == 0 || int(client) >= len(a.connections) || a.connections[client] == nil {
		return nil
	}
	if conn := a.connections[client]; ordinal > conn.answered && ordinal-conn.answered <= uint64(len(conn.requests)) {
		return &conn.requests[ordinal-conn.answered-1]
	}
	return nil
}

// readRequests records the commands in a client's input.
func (m *monitor) readRequests(client core.ClientID, data []byte) {
	conn := m.clients.connections[client]
	if conn == nil {
		return
	}
	conn.Requests(data, func(args [][]byte) {
		r := requestOf(args)
		if m.d.cluster.standalone() {
			r.slot = 0 // that of database 0
		}
		switch name := r.name(); {
		case strings.HasSuffix(name, "subscribe") || name == "monitor" || name == "client|reply" || name == "psync":
			m.clients.close(client) // commands and replies no longer correspond
		case name == "multi":
			conn.queued = request{}
		case name == "exec":
			r.keys = conn.queued.keys
			r.slot = conn.queued.slot
			r.usesData = conn.queued.usesData
			r.usesAll = conn.queued.usesAll
		case r.usesData && len(conn.queued.keys) < maxQueuedKeys:
			q := &conn.queued
			q.usesData = true
			q.usesAll = q.usesAll || r.usesAll
			if len(r.keys) > 0 {
				q.keys = append(q.keys, r.keys...)
				q.slot = r.slot
			}
		}
		r.after = m.writes.last.count
		conn.requests = append(conn.requests, r)
	})
}

// maxQueuedKeys bounds the keys that are collected for EXEC, also outside a transaction.
const maxQueuedKeys = 64

func requestOf(args [][]byte) (r request) {
	r.spec = command.Resolve(args)
	if r.spec == nil {
		return r
	}
	r.timeout = timeoutOf(r.spec, args)
	script := strings.HasPrefix(r.spec.Name, "eval") || strings.HasPrefix(r.spec.Name, "fcall")
	r.forces = r.spec.Name == "cluster|failover" && bytes.EqualFold(args[len(args)-1], []byte("takeover"))
	r.urges = r.spec.Name == "cluster|failover" && bytes.EqualFold(args[len(args)-1], []byte("force"))
	if name := r.spec.Name; name == "function|list" || name == "function|dump" {
		r.usesData = true // the libraries are replicated
		return r
	}
	if r.spec.Name == "clusterscan" && len(args) > 1 && string(args[1]) == "0" {
		return r // the reply is only the first cursor
	}
	if r.spec.Name == "sync" {
		r.usesData = true
		r.usesAll = true
		return r
	}
	if r.spec.Flags.Has(command.PubSub) || (r.spec.Flags&(command.ReadOnly|command.Write) == 0 && !script) {
		return r
	}
	keys, _ := r.spec.KeyPositions(args)
	for i := range keys.Count {
		r.keys = append(r.keys, string(args[keys.At(i)]))
	}
	if keys.Count > 0 {
		r.slot = slots.Of(args[keys.First])
	}
	r.usesAll = keys.Count == 0 && !script
	r.usesData = keys.Count > 0 || !strings.HasPrefix(r.spec.Name, "eval") ||
		(len(args) > 1 && bytes.Contains(args[1], []byte("redis.call")))
	return r
}

func (r *request) name() string {
	if r.spec == nil {
		return ""
	}
	return r.spec.Name
}

// executed records the state in which the node executes a command.
func (m *monitor) executed(client core.ClientID, ordinal uint64) {
	r, node := m.clients.request(client, ordinal), m.d.node
	if r == nil || node.ScriptSuspended() {
		return
	}
	if r.executions == 0 {
		r.executedAt = m.d.host.Now()
	}
	r.executions++
	r.changes = m.changes
	r.suspected = false
	r.confirmers = nil
	m.replica.forced = m.replica.forced || r.forces
	m.replica.reset = m.replica.reset || r.name() == "cluster|reset"
	m.recordOperatorCommand(r)
	if r.usesAll && m.d.facts.IsReplica() && (r.name() == "sync" || r.name() == "exec") {
		r.usesData = false // a dump describes the node, and queued commands fail one by one
	}
	if strings.HasPrefix(r.name(), "fcall") || (r.usesData && strings.HasPrefix(r.name(), "function|")) {
		r.shows = m.clients.librariesAt
	}
	if r.usesAll || r.name() == "wait" || r.name() == "waitaof" {
		r.shows = m.writes.last
	}
	for _, key := range r.keys {
		r.shows = later(r.shows, m.writes.of(r.slot, key))
	}
	if m.d.facts.IsReplica() && r.usesData {
		r.shows.record = 0 // the shard has committed it, whatever this node's log has
	}
	m.recordHiding(r, client, ordinal)
	// Only the first execution must have a lease. The node also reports a blocking command as
	// executed when it times out, which it may do without one.
	if !r.usesData || r.executions > 1 || !m.d.cluster.reconfigures() {
		return
	}
	m.checkRouting(r)
	if len(r.keys) > 0 && m.mayHaveLeft(r.slot, true) {
		r.stale = "the slot's target is ready and the migration can commit at any moment"
	}
	own, _ := node.State().ShardOf(node.ID())
	repl := node.Replication()
	switch {
	case own.Revision == 0:
	case own.Primary != node.ID():
		if _, open := node.State().OpenSlotOf(r.slot); len(r.keys) > 0 && open {
			r.stale = "it is a replica and the slot is migrating key by key"
		} else if m.showsData(r) && m.mustRefuseReads() {
			r.stale = "it is a replica whose data are incomplete or not committed"
		}
	case repl == nil || !repl.Serves():
		r.stale = "it does not serve yet"
	case m.settings.ReadConsistency == settings.ReadQuorum:
		r.confirmers = repl.Shard().InSync
		r.stamp = m.primary.stamp
	default:
		if id, found := m.withoutLease(repl.Shard().InSync, repl.Shard().Epoch); found {
			r.stale = "it has no lease from " + m.nameOf(id)
		}
	}
}

// showsData reports whether a command at a replica reveals any of that node's data.
func (m *monitor) showsData(r *request) bool {
	if len(r.keys) > 0 {
		return true
	}
	space := m.d.node.Space()
	return r.spec.UsesData() && space.Len()+len(space.Libraries()) > 0
}

// recordLibraries records a change of the function libraries, which core.Observer does not report.
func (m *monitor) recordLibraries() {
	a := &m.clients
	if libraries := m.d.node.Space().Libraries(); !bytes.Equal(libraries, a.libraries) {
		a.libraries = bytes.Clone(libraries)
		a.librariesAt = writeTime{}
		if m.now.term == m.before.term && !m.d.facts.IsReplica() && !m.d.data.loading {
			a.librariesAt = m.firstWriteOfStep()
		}
	}
}

// mustRefuseReads reports whether a replica's data are incomplete, or have an entry that is not
// committed.
func (m *monitor) mustRefuseReads() bool {
	repl := m.d.node.Replication()
	return repl == nil || repl.Incomplete() || (m.trusted() && !m.history.Committed(repl.Applied()))
}

// alone reports whether the node has been a primary without in-sync replicas in this step.
func (m *monitor) alone() bool {
	isAlone := m.now.term > 0 && len(m.now.shard.InSync) == 1
	wasAlone := m.before.term > 0 && len(m.before.shard.InSync) == 1
	return m.now.repl == nil || isAlone || wasAlone
}

// waive records the mutations for which replies need not wait.
func (m *monitor) waive() {
	if !m.syncsAlways() {
		m.clients.unsynced = m.writes.last.count
	}
	if m.settings.ReplicationAck != settings.AckInSync || (m.alone() && m.settings.MinInSync <= 1) {
		m.clients.unreplicated = m.writes.last.count
	}
}

// readReplies checks the replies in a client's output.
func (m *monitor) readReplies(client core.ClientID, data []byte) {
	conn := m.clients.connections[client]
	if conn == nil {
		return
	}
	if last := len(conn.requests) - 1; last >= 0 && conn.requests[last].name() == "sync" {
		var file bool
		data, _, file = bytes.Cut(data, []byte("$EOF:"))
		if file {
			defer m.clients.close(client) // the rest is not RESP
		}
	}
	answered := 0
	conn.Replies(data, func(reply *resp.Value) {
		if answered < len(conn.requests) { // otherwise it is a protocol error
			m.checkReply(&conn.requests[answered], reply)
			answered++
		}
	})
	conn.requests = slices.Delete(conn.requests, 0, answered)
	conn.answered += uint64(answered)
}

func (m *monitor) checkReply(r *request, reply *resp.Value) {
	switch name := r.name(); {
	case reply.IsError() && bytes.HasPrefix(reply.Str, []byte("ASK ")):
		m.checkAsk(r)
	// A blocked XREADGROUP has recorded its consumer, which a later error does not acknowledge.
	case reply.IsError() && name == "xreadgroup":
	case r.executions == 0, reply.IsError() && !r.wrote, name == "exec" && reply.Kind == resp.KindNull:
	case name == "wait" && reply.Kind == resp.KindInteger:
		m.checkWait(r, reply.Int, false)
	case name == "waitaof" && len(reply.Array) == 2:
		m.checkWait(r, reply.Array[1].Int, true)
		if reply.Array[0].Int > 0 && r.changes == m.changes && !(m.logOpen() && m.keptOnDisk(r.shows)) {
			m.fail("wait", "answered WAITAOF, but its disk has not synced the earlier writes")
		}
	case name == "cluster|reset":
		if keys := m.d.node.Space().Visible(); keys > 0 {
			m.fail("reset", "answered CLUSTER RESET with OK and left the cluster with %d keys", keys)
		}
	case r.stale != "":
		m.fail("fresh reply", "executed %s %q, although %s", name, r.keys, r.stale)
	case r.usesData:
		m.checkShown(r)
		m.checkHidden(r)
		m.checkConfirmed(r)
	}
}

// keptOnDisk is like onDisk, but accepts a mutation that was not logged or precedes the log's
// latest gap. The node may have decided on its reply before that gap.
func (m *monitor) keptOnDisk(w writeTime) bool {
	return w.record == 0 || w.gaps != m.disk.log.Gaps || m.onDisk(w)
}

// logHas reports whether the data log has accepted a mutation, or is given it in this step. The
// driver drops the step's replies if the log then rejects it.
func (m *monitor) logHas(w writeTime) bool {
	if m.disk.failed {
		// The log rejected a record, was reopened, and found that record on disk after all. It then
		// counts as synced, although accepted does not include it.
		return w.count <= m.disk.accepted || w.record <= m.disk.log.Synced.Record
	}
	return w.record <= m.disk.log.Written.Record || m.d.data.failure != nil
}

// checkShown checks that the last write that a reply reveals is committed. (R3)
func (m *monitor) checkShown(r *request) {
	w, log := r.shows, m.disk.log
	if w.record > 0 && m.logOpen() && w.gaps == log.Gaps {
		if w.count > m.clients.unsynced && log.Synced.Record < w.record {
			m.fail("committed reply", "answered %s %q under appendfsync always, but has synced record %d and the last write is in %d or later", r.name(), r.keys, log.Synced.Record, w.record)
		} else if !m.logHas(w) && r.name() != "sync" { // a dump describes the node
			m.fail("committed reply", "answered %s %q, but its data log has not accepted the last write",
				r.name(), r.keys)
		}
	}
	ofEarlierTerm := w.term != m.now.term && m.now.term > 0
	if w.count <= m.clients.unreplicated || (!r.wrote && (m.alone() || ofEarlierTerm)) {
		return
	}
	short := w.term == m.now.term && w.entry.Number > m.primary.shortFrom && w.entry.Number <= m.primary.shortTo
	tooFewCopies := w.entry.Epoch == 0 || short
	if tooFewCopies && r.wrote && m.settings.MinInSync > 1 && r.changes == m.changes {
		m.fail("committed reply", "answered %s %q without a replica, but min-in-sync is %d",
			r.name(), r.keys, m.settings.MinInSync)
	} else if !m.history.Committed(w.entry) {
		m.fail("committed reply", "answered %s %q, but the last write, in entry %v, is not committed",
			r.name(), r.keys, w.entry)
	}
}

// checkConfirmed checks a read under read-consistency quorum.
func (m *monitor) checkConfirmed(r *request) {
	if r.wrote || r.changes != m.changes {
		return
	}
	for _, id := range r.confirmers {
		stamp := max(m.peer(id, m.now.shard.Epoch).stamp, m.peer(id, m.before.shard.Epoch).stamp)
		if stamp <= r.stamp && id != m.d.node.ID() && slices.Contains(m.now.shard.InSync, id) &&
			slices.Contains(m.before.shard.InSync, id) {
			m.fail("fresh reply", "answered %s %q under read-consistency quorum, but %s has answered no beacon since the read",
				r.name(), r.keys, m.nameOf(id))
		}
	}
}

// checkWait checks the number of replicas that WAIT or WAITAOF has returned.
func (m *monitor) checkWait(r *request, count int64, synced bool) {
	if r.shows.entry.Epoch == 0 || !m.trusted() {
		return
	}
	var have []wire.NodeID
	for _, p := range m.peers {
		number := p.applied
		if synced {
			number = p.synced
		}
		if m.history.Contains(replication.Position{Epoch: p.epoch, Number: number}, r.shows.entry) &&
			!slices.Contains(have, p.id) {
			have = append(have, p.id)
		}
	}
	if count > int64(len(have)) {
		m.fail("wait", "answered %s with %d replicas, but only %d have confirmed entry %v",
			r.name(), count, len(have), r.shows.entry)
	}
}
