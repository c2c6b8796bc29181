package command

import (
	"fmt"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// clusterMigrationSpec is Redis 8.4's interface to the same migrations. It is sent to the target,
// and each migration is a task with an ID.
var clusterMigrationSpec = &Spec{
	Name: "cluster|migration", Arity: -4, Flags: Admin | Stale | NoAsyncLoading,
	Group: "cluster", Since: "8.4.0", Summary: "Starts, lists or cancels atomic migrations of slots to this node.",
	Complexity: "O(N) in the number of slots, and of keys in the background",
	Arguments: []Argument{{Name: "subcommand", Type: OneOf, Arguments: []Argument{
		{Name: "import", Type: Block, Token: "IMPORT", Arguments: oneRangeOrMore},
		{Name: "cancel", Type: OneOf, Token: "CANCEL", Arguments: taskOrAll},
		{Name: "status", Type: OneOf, Token: "STATUS", Arguments: taskOrAll},
	}}},
	Proposes: true,
	Run:      clusterMigration,
}

var taskOrAll = []Argument{{Name: "task-id", Type: StringArgument, Token: "ID"}, {Name: "all", Type: TokenArgument, Token: "ALL"}}

const (
	errImportReplica  Error = "ERR slot migration not allowed on replica."
	errImportUnstable Error = "ERR all slot states must be STABLE to start a slot migration task."
	errImportSources  Error = "ERR slots belong to different source nodes"
	errImportOwned    Error = "ERR this node is already the owner of the slot range"
	errImportArgument Error = "ERR unknown argument"
)

func clusterMigration(c *Context) {
	switch {
	case isWord(c.Args[2], "import"):
		if err := c.importSlots(); err != nil {
			c.fail(err)
		}
	case isWord(c.Args[2], "status"):
		c.forTasks(func(id string) {
			shown := 0
			all := c.Server.SlotMigrations()
			for i := range all {
				if id == "" || all[i].Name == id {
					shown++
				}
			}
			c.Reply.Array(shown)
			for i := range all {
				if id == "" || all[i].Name == id {
					all[i].showTask(c.Reply)
				}
			}
		})
	case isWord(c.Args[2], "cancel"):
		c.forTasks(func(id string) {
			if !c.Server.CancelTasks(id) {
				c.Reply.Int(0)
			}
		})
	default:
		c.fail(errImportArgument)
	}
}

// forTasks calls do with the task ID in the command, or with "" for ALL.
func (c *Context) forTasks(do func(id string)) {
	switch args := c.Args[3:]; {
	case isWord(args[0], "id") && len(args) == 2:
		do(string(args[1]))
	case isWord(args[0], "all") && len(args) == 1:
		do("")
	case len(args) > 2 || isWord(args[0], "id") || isWord(args[0], "all"):
		c.fail(WrongArity(c.Spec))
	default:
		c.fail(errImportArgument)
	}
}

// importSlots proposes to migrate another node's slots to this one. The reply is the migration's
// ID.
func (c *Context) importSlots() error {
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	switch {
	case own.Primary != view.Self:
		return errImportReplica
	case len(c.Args)%2 == 0:
		return WrongArity(c.Spec)
	case len(view.Intents)+len(view.State.OpenSlots()) > 0:
		return errImportUnstable
	}
	set, source, err := c.parseImported(view.State)
	switch {
	case err != nil:
		return err
	case source.ID == own.ID:
		return errImportOwned
	}
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		if view.State.MigrationOf(slot) != nil {
			return Error(fmt.Sprintf("ERR overlapping import exists for slot range: %d-%d", slot, slot))
		}
	}
	primary, _ := view.State.Node(source.Primary)
	move := topology.BeginMigration{
		Attempt: 1, Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: primary.Boot, Target: own.ID, TargetEpoch: own.Epoch, Slots: set,
	}
	c.Server.Random().Fill(move.Name[:])
	c.Propose(move)
	return nil
}

// parseImported parses the ranges, which must all have the same owner.
func (c *Context) parseImported(state *topology.State) (set slots.Set, source topology.Shard, err error) {
	first := true
	err = parseRanges(c.Args[3:], func(slot slots.Slot) error {
		owner, assigned := state.Owner(slot)
		switch {
		case set.Contains(slot):
			return Error(fmt.Sprintf("ERR Slot %d specified multiple times", slot))
		case !assigned:
			return Error(fmt.Sprintf("ERR slot has no owner: %d", slot))
		case !first && owner.ID != source.ID:
			return errImportSources
		}
		set.Add(slot)
		source, first = owner, false
		return nil
	})
	return set, source, err
}

// taskStates maps Valkey's names of migration states to Redis's.
var taskStates = map[string]string{
	"connecting": "connecting", "snapshotting": "send-bulk-and-stream", "replicating": "send-stream", "failover-paused": "handoff", "failover-granted": "stream-eof",
	"receiving-snapshot": "accumulate-buffer", "waiting-for-paused": "streaming-buffer", "failover-requested": "wait-stream-eof", "cleaning-up": "takeover",
	"success": "completed", "failed": "failed", "cancelled": "canceled",
}

// showTask writes a migration in the format of CLUSTER MIGRATION STATUS.
func (m *SlotMigration) showTask(w *resp.Writer) {
	operation := "migrate"
	if m.Import {
		operation = "import"
	}
	w.Map(12)
	for _, f := range [...]Field{
		{"id", m.Name}, {"slots", m.ranges()}, {"source", m.Source.String()}, {"dest", m.Target.String()}, {"operation", operation},
		{"state", taskStates[m.State]}, {"last_error", m.LastError},
	} {
		w.BulkString(f.Name)
		w.BulkString(f.Value)
	}
	for _, f := range [...]struct {
		name  string
		value int64
	}{
		{"retries", m.Retries}, {"create_time", m.Created}, {"start_time", m.Created}, {"end_time", m.Ended}, {"write_pause_ms", m.Paused},
	} {
		w.BulkString(f.name)
		w.Int(f.value)
	}
}
