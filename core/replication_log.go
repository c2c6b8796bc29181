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

// markedPosition is the position of the history that the node's log has with a record.
type markedPosition struct {
	record uint64
	at     replication.Position
}

// Keep implements replication.Node. The log has an entry from here on, and is told later when it is applied. What comes while the data are incomplete is applied at once.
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

// copyOfAll copies the libraries of functions ahead of the keys.
type copyOfAll struct {
	*keyspace.CopyCursor
	space *keyspace.Space
	begun bool
}

// Page implements replication.Cursor.
func (c *copyOfAll) Page(dst []byte, bytes int) []byte {
	if !c.begun {
		c.begun = true
		libraries := keyspace.Effect{Kind: keyspace.SetLibraries, Value: c.space.Libraries()}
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
		h.node.follow(&keyspace.Effect{Kind: keyspace.FlushAll})
		if gap { // a restart ignores everything after a gap that no rewrite has closed
			h.node.beginRound(true)
		}
	}
	h.node.applyPage(p.Data)
	h.node.tieCopied()
}

// applyPage applies the effects of a page. They are read ahead, so that the data can make room for them.
func (n *Node) applyPage(page []byte) {
	n.pageEffects = n.pageEffects[:0]
	for rest := page; len(rest) > 0; {
		effect, size, err := keyspace.DecodeEffect(rest)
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

// notePlace has the log say where the data are, if it does not follow from what it has.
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

// writePlace notes it again, for a log whose beginning goes, with the entries that are not applied. What a script has done so far is nobody's yet: then the place is noted when it
// has ended.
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

// recallPlace has the node begin where its log has ended, if that is in the history of the shard that it is in.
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

// syncsAlways reports whether the node has nothing before its disk has it.
func (n *Node) syncsAlways() bool {
	return n.journal.IsOpen() && n.settings.AppendFsync == settings.FsyncAlways
}

// markPlace notes with which record the log has what the node has of the shard's history. As long as the log lacks what came before, that is none.
func (n *Node) markPlace() {
	if end := n.copies.End(); end != n.mark && n.syncsAlways() && !n.round.Gap() {
		n.mark = end
		n.marked = append(n.marked, markedPosition{n.journal.Last(), end})
		n.placePersisted()
	}
}

// placePersisted tells the other members what the disk has.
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

// noteCut records in the node log that the data log may lack acknowledged entries until it is
// synced up to a position: it has failed, or its fsync policy has become weaker. The node
// acknowledges no entry until one of the two logs says so (see vouches).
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

// endCut notes that the log of the data has everything again.
func (n *Node) endCut() {
	if n.cluster.DataLog.Cut && n.journal.Failure() == "" && n.synced >= n.cutUntil {
		n.cluster.DataLog.Cut = false
		n.writeCut()
	}
}

// writeCut has the node's own log say whether that of the data is cut. If it has failed too, it says so when it is open again.
func (n *Node) writeCut() {
	if n.cluster.LogFailure() == nil {
		n.cluster.WriteRecord()
	}
}

// vouches reports whether others may count on what the node has: a restart finds it, or knows that it may not.
func (n *Node) vouches() bool {
	n.cutNoted = n.cutNoted || n.cluster.LogFailure() == nil && n.cluster.Recorded()
	return !n.cluster.DataLog.Cut || n.cutNoted
}

// noteWritten notes, at the beginning of a Step, that the disk has taken what the last one has written: else this one is told of a failure.
func (n *Node) noteWritten() {
	switch {
	case n.copies == nil:
	case n.journal.IsOpen():
		n.copies.Written(n.copies.End().Number)
	default:
		n.copies.Written(replication.NoDisk)
	}
}

// markAnew follows a log that goes on in another way.
func (n *Node) markAnew() {
	n.fullSync.end = 0
	n.marked, n.mark, n.syncing = nil, replication.Position{}, markedPosition{}
	n.setCopies()
	n.followOffice()
}
