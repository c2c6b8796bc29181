package command

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// testNode is a minimal node for running commands. It owns all slots, commits proposals immediately
// and keeps its log in memory.
type testNode struct {
	context Context
	writer  resp.Writer
	session session.Session
	view    topology.View
	initial *topology.State
	log     []byte
	random  *random.Stream
	// parameters are what CONFIG GET shows.
	parameters []settings.Parameter
	// hidesExpired makes commands hide expired keys, as on a replica.
	hidesExpired bool
}

// startWall is the time at which a testNode starts, in Unix milliseconds.
const startWall = 1_700_000_000_000

func newTestNode() *testNode {
	var all slots.Set
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	self := topology.Node{
		ID:         wire.NodeID{0xe1},
		Host:       netip.AddrFrom4([4]byte{127, 0, 0, 1}).String(),
		ClientPort: 7000, BusPort: 17000,
	}
	state, err := topology.Build(wire.ClusterID{0xc1}, topology.ShardSpec{
		ID: topology.ShardID{0x51}, Epoch: 1, Nodes: []topology.Node{self}, Slots: all,
	})
	if err != nil {
		panic(err)
	}
	n := &testNode{
		view:       topology.View{State: state, Self: self.ID, FullCoverage: true, Wall: startWall},
		initial:    state,
		random:     random.New(1),
		parameters: []settings.Parameter{{Name: "maxmemory", Value: "0"}, {Name: "port", Value: "7000"}, {Name: "save"}},
	}
	n.context = Context{Reply: &n.writer, Space: keyspace.New(7), Wall: startWall, Session: &n.session, Server: n, LastSave: startWall}
	n.equipSessions()
	n.connect(2)
	return n
}

// connect starts a new connection.
func (n *testNode) connect(protocol int) {
	n.session = session.Session{ID: n.session.ID + 1, Protocol: protocol, CreatedWall: n.context.Wall}
	n.session.LogOut(n.context.Users)
}

func (n *testNode) Apply(e *keyspace.Mutation) {
	n.log = e.Append(n.log)
	n.context.Space.ApplyBorrowed(e)
}

func (n *testNode) View() *topology.View             { return &n.view }
func (n *testNode) Random() *random.Stream           { return n.random }
func (n *testNode) Parameters() []settings.Parameter { return n.parameters }

func (n *testNode) AppendInfo(fields []Field, section string) []Field {
	if section == "cluster" {
		return append(fields, Field{"cluster_enabled", "1"})
	}
	return fields
}

func (n *testNode) Block(Wait)                                 { n.context.Reply.NullArray() }
func (n *testNode) Unblock(*session.Session, bool) bool        { return false }
func (n *testNode) MustHideExpired() bool                      { return n.hidesExpired }
func (n *testNode) HideExpired(int64)                          {}
func (n *testNode) MigrateKeys(ctx *Context, _ *KeyMigration)  { ctx.fail(errMigrateScript) }
func (n *testNode) SlotMigrations() []SlotMigration            { return nil }
func (n *testNode) CancelSlotMigrations() bool                 { return false }
func (n *testNode) CancelTasks(string) bool                    { return false }
func (n *testNode) Disclaim(slots.Set)                         {}
func (n *testNode) Disclaimed() slots.Set                      { return slots.Set{} }
func (n *testNode) TakeSlots(slots.Set)                        { panic("a testNode disclaims no slots") }
func (n *testNode) PurgeMemory()                               {}
func (n *testNode) CountFunctions() (libraries, functions int) { return 0, 0 }
func (n *testNode) ReplaysAOF() bool                           { return false }
func (n *testNode) Share(*Context) bool                        { return false }
func (n *testNode) SlotLoads() *slotload.Meter                 { return &slotload.Meter{} }
func (n *testNode) SlotLocksChanged()                          {}
func (n *testNode) SlotsAssigned() bool                        { return n.view.State.AssignedSlots() > 0 }
func (n *testNode) Sleep(int64) bool                           { return false }
func (n *testNode) LetScriptsDebug(bool)                       {}

func (n *testNode) DropShared(ctx *Context, names []string) {
	n.Propose(ctx, topology.SetShared{Drop: names})
}

func (n *testNode) Propose(ctx *Context, change topology.Command) {
	state, result := n.view.State.Apply(change)
	n.view.State = state
	ctx.Reply.Raw(ProposalReply(change, result, state))
}

func (n *testNode) Meet(ctx *Context, host netip.Addr, port, busPort uint16) {
	ctx.Reply.Simple(fmt.Sprintf("meet %v %d %d", host, port, busPort))
}

func (n *testNode) Import(slot slots.Slot, source topology.ShardID) {}

func (n *testNode) Assign(ctx *Context, slot slots.Slot, target topology.ShardID) {
	ctx.Reply.Simple(fmt.Sprintf("assign %d to %v", slot, target))
}

func (n *testNode) Stabilize(ctx *Context, slot slots.Slot) { ctx.Reply.Simple("OK") }

func (n *testNode) Rewrite() error { return nil }
func (n *testNode) Save() error    { return nil }
func (n *testNode) Reload() error  { return nil }

func (n *testNode) Export(ctx *Context) { ctx.Reply.Simple("file") }

func (n *testNode) Saved(ctx *Context) { ctx.Reply.Simple("OK") }

func (n *testNode) FailOver(Failover) error { return nil }

func (n *testNode) Copies() ReplicationStatus { return ReplicationStatus{Whole: true} }

func (n *testNode) AwaitReceipts(ctx *Context, wanted Acks) {
	if !wanted.Disks {
		ctx.Reply.Raw(wanted.Reply(false, 0))
		return
	}
	ctx.Reply.Simple(fmt.Sprintf("synced wait=%t timeout=%d", wanted.Local, wanted.Timeout))
}

func (n *testNode) ResetCluster(ctx *Context, hard bool) {
	ctx.Reply.Simple(fmt.Sprintf("reset hard=%t", hard))
}

// do runs a command after the checks that a node makes, and returns the reply, which is valid until
// the next call.
func (n *testNode) do(args ...[]byte) []byte {
	n.writer.Buf = n.writer.Buf[:0]
	n.writer.Protocol = n.session.Protocol
	c := &n.context
	c.Args, c.Spec = args, Resolve(args)
	if c.Spec == nil || !c.Spec.ArityFits(len(args)) {
		c.fail(Refusal(args, c.Spec))
		return n.writer.Buf
	}
	if err := n.locate(); err != nil {
		c.fail(err)
		return n.writer.Buf
	}
	c.Spec.Run(c)
	return n.writer.Buf
}

// locate finds the slot of the command's keys.
func (n *testNode) locate() error {
	c := &n.context
	keys, ok := c.Spec.KeyPositions(c.Args)
	if !ok {
		panic(fmt.Sprintf("%q fits the arity of %s and lacks keys", c.Args, c.Spec.Name))
	}
	for i := range keys.Count {
		slot := slots.Of(c.Args[keys.At(i)])
		if i > 0 && slot != c.Slot {
			return redirect.CrossSlot
		}
		c.Slot = slot
	}
	return nil
}

// run executes a command given as text without quoting.
func (n *testNode) run(line string) string {
	var args [][]byte
	for _, word := range strings.Fields(line) {
		args = append(args, []byte(word))
	}
	return string(n.do(args...))
}

// check verifies the Space, and that replaying the log produces the same data.
func (n *testNode) check(t interface{ Fatalf(string, ...any) }) {
	if err := n.context.Space.Check(); err != nil {
		t.Fatalf("%v", err)
	}
	replayed := keyspace.New(8)
	for rest := n.log; len(rest) > 0; {
		e, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			t.Fatalf("the log: %v", err)
		}
		replayed.Apply(e)
		rest = rest[size:]
	}
	if replayed.Digest() != n.context.Space.Digest() || replayed.Len() != n.context.Space.Len() {
		t.Fatalf("replaying the log gives %d keys with digest %#x, the commands gave %d with %#x",
			replayed.Len(), replayed.Digest(), n.context.Space.Len(), n.context.Space.Digest())
	}
}

// expect fails the test unless a command gives a reply.
func (n *testNode) expect(t *testing.T, line, reply string) {
	t.Helper()
	if got := n.run(line); got != reply {
		t.Errorf("%s: %q, want %q", line, got, reply)
	}
}

func (n *testNode) RunScript(ctx *Context, call *ScriptCall) {
	ctx.Reply.Simple(fmt.Sprintf("script %q kept=%t readonly=%t keys=%q args=%q", call.Script, call.Kept, call.ReadOnly, call.Keys, call.Args))
}

func (n *testNode) LoadScript(source []byte) (string, error) { return "digest", nil }
func (n *testNode) HasScript([]byte) bool                    { return false }
func (n *testNode) FlushScripts()                            {}
func (n *testNode) KillScript(bool) error                    { return ErrNotBusy }

func (n *testNode) LoadLibrary(code []byte, replace bool) (string, error)      { return "library", nil }
func (n *testNode) DeleteLibrary([]byte) bool                                  { return false }
func (n *testNode) FlushLibraries()                                            {}
func (n *testNode) RestoreLibraries(codes []string, flush, replace bool) error { return nil }
func (n *testNode) Libraries() []Library                                       { return nil }
func (n *testNode) RunningFunction() (running RunningFunction, ok bool)        { return running, false }

func (n *testNode) HasRoom(int) bool   { return true }
func (n *testNode) BeforeFlush() error { return nil }
func (n *testNode) AwaitFailover()     { n.context.ok() }
func (n *testNode) AbortStop() error   { return errNoShutdown }

func (n *testNode) BeforeUndeclaredRead() {
	// A primary would run it without a lease. Every test of a command checks this.
	if !n.context.Spec.UsesData() {
		panic(n.context.Spec.Name + " reads data, but its Spec does not say so")
	}
}

func (n *testNode) AttachBulk(text []byte) { n.writer.Bulk(text) }
