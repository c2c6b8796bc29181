package core

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
)

// placing is how the log of the data says where they are in the history of the shard (see shard.Place), so that the node goes on from there after a restart.
type placing struct {
	// place is what the log says.
	place shard.Place
	// logged says that the effects which are being applied are in the log already.
	logged bool
	// past is what the log was found to say at the start.
	past shard.Past
	// marked are positions of the history that wait for records to be persisted, as long as the node syncs always, and mark is the last one that there was.
	marked []markedPosition
	mark   replication.Position
	// cutUntil is the record with which a log that had failed is whole again. CutNoted says that the disk has the note of that (see noteCut).
	cutUntil uint64
	cutNoted bool
}

// logPosition pairs a data log record with the replication position that it contains.
type markedPosition struct {
	record uint64
	at     replication.Position
}

// Keep implements replication.Node. It logs an entry now; a later record says when it was applied.
// During a full sync entries are applied at once, and logged as ordinary mutations.
func (h copiesHost) Keep(after replication.Position, e replication.Entry) {
	if n := h.node; n.journal.IsOpen() && !n.copies.Void() {
		n.writeEntry(after, e)
	}
}

func (n *Node) writeEntry(after replication.Position, e replication.Entry) {
	entry := shard.Entry{Epoch: e.Epoch, Number: e.Number, After: after.Number, Data: e.Data}
	n.journal.AddEntry(&entry, n.joined)
}

// Apply implements replication.Node.
func (h copiesHost) Apply(e replication.Entry) {
	h.node.logged = !h.node.copies.Void()
	h.node.applyEntry(e.Data)
	h.node.logged = false
}

// Copy implements replication.Node.
func (h copiesHost) Copy() replication.Cursor {
	return &copyOfAll{h.node.space.Copy(allSlots()), h.node.space, false}
}

// fullSyncCursor reads the data for a full sync: first the function libraries, then the keys.
type copyOfAll struct {
	*keyspace.CopyCursor
	space *keyspace.Space
	begun bool
}

// Page implements replication.Cursor.
func (c *copyOfAll) Page(dst []byte, bytes int) []byte {
	if !c.begun {
		c.begun = true
		libraries := keyspace.Mutation{Kind: keyspace.SetLibraries, Value: c.space.Libraries()}
		dst = libraries.Append(dst)
	}
	return c.CopyCursor.Page(dst, bytes)
}

// Load implements replication.Node.
func (h copiesHost) Load(p replication.Page) {
	if p.First {
		gap := h.node.round.Gap()
		h.node.fullSync = fullSync{unsynced: true}
		h.node.round.Abandon()
		h.node.notePlace()
		h.node.noteLife()
		h.node.follow(&keyspace.Mutation{Kind: keyspace.FlushAll})
		if gap { // a restart ignores everything after a gap that no rewrite has closed
			h.node.beginRound(true)
		}
	}
	h.node.applyPage(p.Data)
	h.node.tieCopied()
}

// applyPage applies a page of a full sync. It decodes all mutations first, so that the keyspace can
// size its tables.
func (n *Node) applyPage(page []byte) {
	n.pageEffects = n.pageEffects[:0]
	for rest := page; len(rest) > 0; {
		effect, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			panic("core: another member of the shard has sent effects that are none: " + err.Error())
		}
		n.pageEffects, rest = append(n.pageEffects, effect), rest[size:]
	}
	for i := range n.pageEffects {
		n.space.ExpectRun(n.pageEffects, i)
		n.follow(&n.pageEffects[i])
	}
	clear(n.pageEffects)
	n.pageEffects = n.pageEffects[:0]
}

func (n *Node) applyEntry(effects []byte) {
	if _, err := n.entryWindow.Apply(n.space, effects, n.follow); err != nil {
		panic("core: another member of the shard has sent effects that are none: " + err.Error())
	}
}

// recordApplied logs the applied position, unless it follows from the records already logged.
func (n *Node) notePlace() {
	if n.copies == nil || !n.journal.IsOpen() || n.standsStill() {
		return
	}
	if place := n.placeNow(); place != n.place && (place.Next == 0 || place.Next != n.place.Next || place.Shard != n.place.Shard) {
		n.place = place
		n.journal.Add(shard.KindPlace, 0, place.Append)
	}
}

func (n *Node) placeNow() shard.Place {
	if n.copies.Void() {
		return shard.Place{}
	}
	own, _ := n.State().ShardOf(n.ID())
	at := n.copies.Applied()
	if at.Epoch == 0 {
		return shard.Place{}
	}
	return shard.Place{Shard: own.ID, Epoch: at.Epoch, Number: at.Number, Next: n.copies.Epoch()}
}

// rewriteApplied logs the applied position and the unapplied entries again, because older records
// are about to be released. While a script is suspended, the position is logged when it ends.
func (n *Node) writePlace() {
	n.place = shard.Place{}
	if n.copies == nil || n.standsStill() {
		return
	}
	n.notePlace()
	if !n.copies.Void() {
		n.copies.EachPending(n.writeEntry)
	}
}

// restore sets the starting position and entries from the loaded log, if that log belongs to the
// node's current shard.
func (n *Node) recallPlace(start *replication.Start) {
	own, _ := n.State().ShardOf(n.ID())
	past := n.past
	n.past = shard.Past{}
	if past.Place.Epoch == 0 || past.Place.Shard != own.ID || start.Void {
		return
	}
	start.Applied = replication.Position{Epoch: past.Place.Epoch, Number: past.Place.Number}
	start.Base = start.Applied
	if last := len(past.Recent) - 1; last >= 0 && past.Recent[last].Number == past.Place.Number {
		start.Base = replication.Position{Number: past.Recent[0].After}
	} else {
		past.Recent = nil
	}
	for _, e := range append(past.Recent, past.Tail...) {
		start.Log = append(start.Log, replication.Entry{Position: replication.Position{Epoch: e.Epoch, Number: e.Number}, Data: e.Data})
	}
}

// syncsAlways reports whether a write counts only once it is synced (appendfsync always).
func (n *Node) syncsAlways() bool {
	return n.journal.IsOpen() && n.settings.AppendFsync == settings.FsyncAlways
}

// trackEnd remembers which record contains the last entry, under appendfsync always. While the log
// has a gap, no record makes an entry durable.
func (n *Node) markPlace() {
	if end := n.copies.End(); end != n.mark && n.syncsAlways() && !n.round.Gap() {
		n.mark = end
		n.marked = append(n.marked, markedPosition{n.journal.Last(), end})
		n.placePersisted()
	}
}

// reportPersisted tells the replication machine which entries are durable.
func (n *Node) placePersisted() {
	had := 0
	for had < len(n.marked) && n.marked[had].record <= n.journal.LastPersisted() {
		had++
	}
	if had > 0 && n.copies != nil {
		n.copies.Persisted(n.at.Now, n.marked[had-1].at)
		n.marked = n.marked[had:]
	}
}

// begin records in the node log that the data log may lack acknowledged entries until it is synced
// up to a position: it has failed, or its fsync policy has become weaker. The node acknowledges no
// entry until one of the two logs says so (see canAck).
func (n *Node) noteCut(until uint64) {
	if n.copies == nil {
		return
	}
	if n.cluster.DataLog.Cut {
		n.cutUntil = max(n.cutUntil, until)
		return
	}
	n.cluster.DataLog.Cut, n.cutNoted, n.cutUntil = true, false, until
	n.writeCut()
}

// endIfSynced clears the flag once the data log is complete again.
func (n *Node) endCut() {
	if n.cluster.DataLog.Cut && n.journal.Failure() == "" && n.synced >= n.cutUntil {
		n.cluster.DataLog.Cut = false
		n.writeCut()
	}
}

// write saves the flag in the node log. If that log has failed too, it gets the flag when it is
// reopened.
func (n *Node) writeCut() {
	if n.cluster.LogFailure() == nil {
		n.cluster.WriteRecord()
	}
}

// canAck is false from a data log failure until the node log has recorded it, because a restart in
// between would wrongly assume that nothing was lost.
func (n *Node) vouches() bool {
	n.cutNoted = n.cutNoted || n.cluster.LogFailure() == nil && n.cluster.RecordDurable()
	return !n.cluster.DataLog.Cut || n.cutNoted
}

// reportWritten runs at the start of a step. The previous step's records have been written, because
// otherwise this step's event would be LogFailed.
func (n *Node) noteWritten() {
	switch {
	case n.copies == nil:
	case n.journal.IsOpen():
		n.copies.Written(n.copies.End().Number)
	default:
		n.copies.Written(replication.NoDisk)
	}
}

// onDataLogChanged discards the positions that refer to the data log, after it was reopened or its
// settings changed.
func (n *Node) markAnew() {
	n.fullSync.end = 0
	n.marked, n.mark, n.syncing = nil, replication.Position{}, markedPosition{}
	n.setCopies()
	n.followOffice()
}
