package command

import "github.com/ember-cluster/ember/core/resp"

// Persistence is what a command may ask of the node about the disk. Everything that is written is in the log of the data already (see
// AppendSettings), so to save is to wait for the disk.
type Persistence interface {
	// Rewrite begins to write the log anew, or says why not.
	Rewrite() error
	// Save notes that somebody wants to know when all that has been written so far is on the disk, or says why that cannot be.
	Save() error
	// Saved answers the client once all that has been written so far is on the disk, or with an error.
	Saved(ctx *Context)
	// AwaitReceipts answers the client where all that has been written so far has arrived, once that is where it wants it.
	AwaitReceipts(ctx *Context, wanted Receipts)
	// Export sends the client all keys as an RDB file, as its session asks for.
	Export(ctx *Context)
	// Reload brings all keys back from what the disk would have of them.
	Reload() error
}

var persistenceRows = []*Row{
	{
		Name: "bgrewriteaof", Arity: 1, Flags: Admin | NoScript | NoAsyncLoading,
		Group: "server", Since: "1.0.0", Summary: "Writes the log of the data anew, beside other work.",
		Complexity: "O(1)",
		Run:        rewriteLog,
	},
	{
		Name: "bgsave", Arity: -1, Flags: Admin | NoScript | NoAsyncLoading,
		Group: "server", Since: "1.0.0", Summary: "Has all data written to the disk, beside other work.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "schedule", Type: TokenArgument, Token: "SCHEDULE", Since: "3.2.2", Optional: true}},
		Run:        saveBehind,
	},
	{
		Name: "save", Arity: 1, Flags: Admin | NoScript | NoAsyncLoading | NoMulti,
		Group: "server", Since: "1.0.0", Summary: "Returns when all data are on the disk.",
		Complexity: "O(1)",
		Run:        save,
	},
	{
		Name: "waitaof", Arity: 4, Flags: NoScript, Categories: ConnectionCategory,
		Tips:  []string{"request_policy:all_shards", "response_policy:agg_min"},
		Group: "generic", Since: "7.2.0", Summary: "Returns when the disks of this node and of replicas have the writes of this connection.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "numlocal", Type: IntegerArgument}, {Name: "numreplicas", Type: IntegerArgument}, {Name: "timeout", Type: IntegerArgument},
		},
		Run: waitForDisks,
	},
}

const (
	// ErrNoLog is the error for a command that needs the log when nothing is written.
	ErrNoLog Error = "ERR Nothing is written to disk while appendonly is disabled."
	// ErrRewriting is the error for a second BGREWRITEAOF.
	ErrRewriting Error = "ERR Background append only file rewriting already in progress"
	// ErrSaving is the error for a second BGSAVE.
	ErrSaving Error = "ERR Background save already in progress"

	errWaitDiskReplica Error = "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local " +
		"and are not propagated."
	// ErrWaitNoLog is the error for WAITAOF when nothing is written.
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

// saveBehind takes SCHEDULE too: it can always begin at once.
func saveBehind(c *Context) {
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

// waitForDisks waits for that of this node only: there are no replicas that could be waited for.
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
		c.Server.AwaitReceipts(c, Receipts{Disks: true, Local: local > 0, Replicas: replicas, Timeout: timeout})
	}
}

// Receipts is what WAIT or WAITAOF waits for.
type Receipts struct {
	// Disks says that writes count when they are on a disk, and Local that they are wanted on that of this node.
	Disks, Local bool
	// Replicas is how many of these are to have them, Timeout for how many milliseconds the client waits: 0 is for ever.
	Replicas, Timeout int64
}

// Reply returns what the client is told if the disk of this node has the writes, or not, and so many replicas have them.
func (r Receipts) Reply(local bool, replicas int) []byte {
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
