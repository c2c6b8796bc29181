package command

import "strconv"

var clockRows = []*Row{
	{
		Name: "time", Arity: 1, Flags: Loading | Stale | Fast, Tips: []string{"nondeterministic_output"},
		Group: "server", Since: "2.6.0", Summary: "Returns the time in seconds and, of the current second, microseconds.",
		Complexity: "O(1)",
		Run:        wallTime,
	},
	{
		Name: "lastsave", Arity: 1, Flags: Loading | Stale | Fast, Categories: AdminCategory | DangerousCategory,
		Tips:  []string{"nondeterministic_output"},
		Group: "server", Since: "1.0.0", Summary: "Returns when the data was last saved as a whole, in Unix seconds.",
		Complexity: "O(1)",
		Run:        func(c *Context) { c.Reply.Int(c.LastSave / 1000) },
	},
	{
		Name: "wait", Arity: 3, Categories: ConnectionCategory,
		Tips:  []string{"request_policy:all_shards", "response_policy:agg_min"},
		Group: "generic", Since: "3.0.0", Summary: "Returns how many replicas have the writes of this connection.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "numreplicas", Type: IntegerArgument}, {Name: "timeout", Type: IntegerArgument}},
		Run:        waitForReplicas,
	},
}

const (
	errWaitReplica Error = "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica " +
		"is configured to be writable (which is not the default) writes to replicas are just local and are not propagated."
	errTimeout         Error = "ERR timeout is not an integer or out of range"
	errTimeoutNegative Error = "ERR timeout is negative"
	errTimeoutRange    Error = "ERR timeout is out of range"
)

// wallTime knows the time to the millisecond.
func wallTime(c *Context) {
	c.Reply.Array(2)
	c.Reply.Bulk(strconv.AppendInt(c.scratch[:0], c.Wall/1000, 10))
	c.Reply.Bulk(strconv.AppendInt(c.scratch[:0], c.Wall%1000*1000, 10))
}

// waitForReplicas has nothing to wait for as a rule: a client is answered only when every replica that is in sync has what it has written.
func waitForReplicas(c *Context) {
	if !c.isPrimary() {
		c.fail(errWaitReplica)
		return
	}
	replicas, ok := c.integer(c.Args[1])
	if !ok {
		return
	}
	if timeout, ok := c.timeout(c.Args[2]); ok {
		c.Server.AwaitReceipts(c, Receipts{Replicas: replicas, Timeout: timeout})
	}
}
