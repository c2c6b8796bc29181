package command

import "github.com/ember-cluster/ember/core/resp"

// Persistence is the part of a Server that writes to disk. Every write is already in the data log,
// so saving means waiting for the disk.
type Persistence interface {
	// Rewrite starts a rewrite of the data log.
	Rewrite() error
	// Save starts a background save, which completes when all writes so far are on disk.
	Save() error
	// Saved replies to the client once all writes so far are on disk, or with an error.
	Saved(ctx *Context)
	// AwaitReceipts replies to WAIT or WAITAOF once all writes so far have the wanted
	// acknowledgements.
	AwaitReceipts(ctx *Context, wanted Acks)
	// Export sends the client an RDB file of all keys, using the session's SyncOptions.
	Export(ctx *Context)
	// Reload reloads all keys from their on-disk form.
	Reload() error
}

var persistenceSpecs = []*Spec{
	{
		Name: "bgrewriteaof", Arity: 1, Flags: Admin | NoScript | NoAsyncLoading,
		Group: "server", Since: "1.0.0", Summary: "Rewrites the data log in the background.",
		Complexity: "O(1)",
		Run:        rewriteLog,
	},
	{
		Name: "bgsave", Arity: -1, Flags: Admin | NoScript | NoAsyncLoading,
		Group: "server", Since: "1.0.0", Summary: "Saves all data to disk in the background.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "schedule", Type: TokenArgument, Token: "SCHEDULE", Since: "3.2.2", Optional: true}},
		Run:        backgroundSave,
	},
	{
		Name: "save", Arity: 1, Flags: Admin | NoScript | NoAsyncLoading | NoMulti,
		Group: "server", Since: "1.0.0", Summary: "Returns once all data is on disk.",
		Complexity: "O(1)",
		Run:        save,
	},
	{
		Name: "waitaof", Arity: 4, Categories: ConnectionCategory,
		Tips:  []string{"request_policy:all_shards", "response_policy:agg_min"},
		Group: "generic", Since: "7.2.0", Summary: "Waits until this connection's writes are on disk on this node and on replicas.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "numlocal", Type: IntegerArgument}, {Name: "numreplicas", Type: IntegerArgument}, {Name: "timeout", Type: IntegerArgument},
		},
		Run: waitForDisks,
	},
}

const (
	// ErrNoLog is the error for a command that needs the data log under appendonly no.
	ErrNoLog Error = "ERR Nothing is written to disk while appendonly is disabled."
	// ErrRewriting is the error for a second BGREWRITEAOF.
	ErrRewriting Error = "ERR Background append only file rewriting already in progress"
	// ErrSaving is the error for a second BGSAVE.
	ErrSaving Error = "ERR Background save already in progress"

	errWaitDiskReplica Error = "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local " +
		"and are not propagated."
	// ErrWaitNoLog is the error for WAITAOF under appendonly no.
	ErrWaitNoLog  Error = "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."
	errOneDisk    Error = "ERR value is out of range, value must between 0 and 1"
	errNoneOrMore Error = "ERR value is out of range, must be positive"
)

func rewriteLog(c *Context) {
	if err := c.Server.Rewrite(); err != nil {
		c.fail(err)
		return
	}
	c.Reply.Simple("Background append only file rewriting started")
}

// backgroundSave implements BGSAVE. It ignores SCHEDULE, because a save can always start at once.
func backgroundSave(c *Context) {
	if len(c.Args) > 2 || len(c.Args) == 2 && !isWord(c.Args[1], "schedule") {
		c.fail(errSyntax)
		return
	}
	if err := c.Server.Save(); err != nil {
		c.fail(err)
		return
	}
	c.Reply.Simple("Background saving started")
}

func save(c *Context) { c.Server.Saved(c) }

// waitForDisks implements WAITAOF.
func waitForDisks(c *Context) {
	local, ok := c.integer(c.Args[1])
	if !ok {
		return
	}
	if local < 0 || local > 1 {
		c.fail(errOneDisk)
		return
	}
	replicas, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	if replicas < 0 {
		c.fail(errNoneOrMore)
		return
	}
	timeout, ok := c.timeout(c.Args[3])
	switch {
	case !ok:
	case !c.isPrimary():
		c.fail(errWaitDiskReplica)
	case local > 0 && !c.Settings.AppendOnly:
		c.fail(ErrWaitNoLog)
	default:
		c.Server.AwaitReceipts(c, Acks{Disks: true, Local: local > 0, Replicas: replicas, Timeout: timeout})
	}
}

// Acks describes the acknowledgements that WAIT or WAITAOF waits for.
type Acks struct {
	// Disks is set if a write counts only once it is on disk. Local is set if it must be on this
	// node's disk.
	Disks, Local bool
	// Replicas is the number of replicas required. Timeout is in milliseconds; 0 means none.
	Replicas, Timeout int64
}

// Reply returns the reply, given whether the local disk has the writes and how many replicas do.
func (r Acks) Reply(local bool, replicas int) []byte {
	var w resp.Writer
	if r.Disks {
		w.Array(2)
		if local {
			w.Int(1)
		} else {
			w.Int(0)
		}
	}
	w.Int(int64(replicas))
	return w.Buf
}
