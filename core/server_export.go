package core

import (
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/slots"
)

// exporting is the sending of all keys to clients, as an RDB file (SYNC). The next piece is written when the last one has left, so that the memory for it is
// small and nobody else waits long:
//
//	SYNC ──► $EOF:mark ──► piece ──► ClientDrained ──► piece ──► … ──► piece, mark, closed
//
// The file has the keys as they are at the SYNC: see rdb.Snapshot, which is shown each effect before it is applied.
type exporting struct {
	exports []*export
}

type export struct {
	client   *client
	snapshot *rdb.Snapshot
	// delimiter is the random string that ends the file.
	mark string
}

// exportPiece is the approximate size of a piece, about 200 µs of work.
const exportPiece = 64 << 10

// Export implements command.Server.
func (n *Node) Export(ctx *command.Context) {
	c := n.current
	var wanted slots.Set
	if !c.session.Sync.WithoutKeys {
		wanted.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		wanted = wanted.Subtract(n.migration.Staged())
	}
	var random [20]byte
	n.options.Random.Fill(random[:])
	e := &export{client: c, mark: hex.EncodeToString(random[:]), snapshot: rdb.NewSnapshot(n.space, wanted, n.at.Wall, command.Version)}
	ctx.Reply.Raw([]byte("$EOF:" + e.mark + "\r\n"))
	c.out.Until = max(c.out.Until, n.journal.Written())
	c.held |= heldByFile
	n.exports = append(n.exports, e)
	n.refreshObserved()
}

// continueExports advances all exports.
func (n *Node) continueExports() {
	n.exports = slices.DeleteFunc(n.exports, n.continueExport)
	if len(n.exports) == 0 {
		n.refreshObserved()
	}
	if n.heldFor(heldByValue) > 0 && !n.exportsUrgent() {
		n.release(heldByValue, func(*wait) bool { return true })
	}
}

// continueExport sends the next piece once the previous one has drained. It reports whether the
// export has ended.
func (n *Node) continueExport(e *export) (ended bool) {
	c := e.client
	if c.closed {
		return true
	}
	if e.snapshot.Aborted() {
		n.out.Flush()
		n.at.Emit(Effect{Kind: CloseClient, Client: c.id, Abort: true})
		n.forget(c)
		return true
	}
	if e.snapshot.Awaited() {
		e.snapshot.Work(exportPiece)
	}
	if n.out.Flush(); c.out.Draining() || n.out.Waits(&c.out, c.out.Until) {
		return false
	}
	piece := e.snapshot.Next(nil, exportPiece)
	if !e.snapshot.Done() {
		n.out.Send(&c.out, piece, true, true)
		return false
	}
	n.out.Send(&c.out, append(piece, e.mark...), false, true)
	n.close(c)
	return true
}

// urgent reports whether a client waits for an export to write a large value.
func (n *Node) exportsUrgent() bool {
	return slices.ContainsFunc(n.exports, func(e *export) bool { return e.snapshot.Awaited() })
}

// holdForExport holds a client whose next command would change a large value that an export has yet
// to write. A command inside MULTI waits at EXEC.
func (n *Node) detains(c *client, p *parsed) bool {
	if len(n.exports) == 0 || p.err != nil || !n.mayWrite(c, p.row) || !c.session.Admitted(n.users) || c.session.Transaction.Open && p.row != execRow {
		return false
	}
	needed := false
	if p.row == execRow {
		for i := range c.queue {
			needed = n.exportNeeds(c.queue[i].row, c.queue[i].args) || needed
		}
	} else {
		needed = n.exportNeeds(p.row, p.args)
	}
	if needed {
		n.holdFor(heldByValue, c, Never)
	}
	return needed
}

// needs reports whether an export has yet to write a large value under one of a command's keys.
func (n *Node) exportNeeds(row *command.Spec, args [][]byte) (needed bool) {
	keys, _ := row.KeyPositions(args)
	for i := range keys.Count {
		key := args[keys.At(i)]
		for _, e := range n.exports {
			needed = e.snapshot.ShouldWait(slots.Of(key), key) || needed
		}
	}
	return needed
}

func (n *Node) checkExports() error {
	for _, c := range n.byID {
		if c == nil || c.held&heldByFile == 0 {
			continue
		}
		if !slices.ContainsFunc(n.exports, func(e *export) bool { return e.client == c }) {
			return fmt.Errorf("core: client %d waits for a file that nobody writes", c.id)
		}
	}
	return nil
}
