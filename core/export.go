package core

import (
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/slots"
)

// exportList owns the RDB files that are being sent to clients (SYNC). A piece is produced only
// when the previous one has drained, which bounds memory and the delay for other clients:
//
//	SYNC ─► $EOF:delimiter ─► piece ─► ClientDrained ─► piece ─► … ─► delimiter, close
//
// The file is a snapshot as of the SYNC, because rdb.Snapshot sees each mutation before it is
// applied.
type exportList struct {
	list []*export
}

type export struct {
	client   *client
	snapshot *rdb.Snapshot
	// delimiter is the random string that ends the file.
	delimiter string
}

// exportPiece is the approximate size of a piece, about 200 µs of work.
const exportPiece = 64 << 10

// Export implements command.Server.
func (n *Node) Export(ctx *command.Context) {
	c := n.current
	var wanted slots.Set
	if !c.session.Sync.WithoutKeys {
		wanted = slots.All().Subtract(n.migration.Staged())
	}
	var random [20]byte
	n.options.Random.Fill(random[:])
	e := &export{client: c, delimiter: hex.EncodeToString(random[:]), snapshot: rdb.NewSnapshot(n.space, wanted, n.at.Wall, command.Version)}
	ctx.Reply.Raw([]byte("$EOF:" + e.delimiter + "\r\n"))
	c.out.Until = max(c.out.Until, n.store.Log().Written())
	c.held |= heldByExport
	n.exports.list = append(n.exports.list, e)
	n.updateObserved()
}

// continueExports advances all exports.
func (n *Node) continueExports() {
	n.exports.list = slices.DeleteFunc(n.exports.list, n.continueExport)
	if len(n.exports.list) == 0 {
		n.updateObserved()
	}
	if n.waits.count(heldByValue) > 0 && !n.exports.urgent() {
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
		n.removeClient(c)
		return true
	}
	if e.snapshot.Awaited() {
		e.snapshot.Work(n.at.Scale.Of(exportPiece))
	}
	if n.out.Flush(); c.out.Draining() || n.out.Waits(&c.out, c.out.Until) {
		return false
	}
	piece := e.snapshot.Next(nil, n.at.Scale.Of(exportPiece))
	if !e.snapshot.Done() {
		n.out.Send(&c.out, piece, true, true)
		return false
	}
	n.out.Send(&c.out, append(piece, e.delimiter...), false, true)
	n.closeClient(c)
	return true
}

// urgent reports whether a client waits for an export to write a large value.
func (l *exportList) urgent() bool {
	return slices.ContainsFunc(l.list, func(e *export) bool { return e.snapshot.Awaited() })
}

// holdForExport holds a client whose next command would change a large value that an export has yet
// to write. A command inside MULTI waits at EXEC.
func (n *Node) holdForExport(c *client, p *parsed) bool {
	if len(n.exports.list) == 0 || p.err != nil || !c.mayWrite(p.spec) || !c.session.Admitted(n.access.users) || c.session.Transaction.Open && p.spec != execSpec {
		return false
	}
	needed := false
	if p.spec == execSpec {
		for i := range c.queue {
			needed = n.exports.needs(c.queue[i].spec, c.queue[i].args) || needed
		}
	} else {
		needed = n.exports.needs(p.spec, p.args)
	}
	if needed {
		n.waits.add(heldByValue, c, Never)
	}
	return needed
}

// needs reports whether an export has yet to write a large value under one of a command's keys.
func (l *exportList) needs(spec *command.Spec, args [][]byte) (needed bool) {
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		key := args[keys.At(i)]
		for _, e := range l.list {
			needed = e.snapshot.ShouldWait(slots.Of(key), key) || needed
		}
	}
	return needed
}

func (n *Node) checkExports() error {
	for _, c := range n.clients.byID {
		if c == nil || c.held&heldByExport == 0 {
			continue
		}
		if !slices.ContainsFunc(n.exports.list, func(e *export) bool { return e.client == c }) {
			return fmt.Errorf("core: client %d waits for an export that is not running", c.id)
		}
	}
	return nil
}
