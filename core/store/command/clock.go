package command

import "strconv"

var clockSpecs = []*Spec{
	{
		Name: "time", Arity: 1, Flags: Loading | Stale | Fast, Tips: []string{"nondeterministic_output"},
		Group: "server", Since: "2.6.0", Summary: "Returns the Unix time in seconds and microseconds.",
		Complexity: "O(1)",
		Run:        wallTime,
	},
	{
		Name: "lastsave", Arity: 1, Flags: Loading | Stale | Fast, Categories: AdminCategory | DangerousCategory,
		Tips:  []string{"nondeterministic_output"},
		Group: "server", Since: "1.0.0", Summary: "Returns the Unix time of the last complete save.",
		Complexity: "O(1)",
		Run:        func(c *Context) { c.Reply.Int(c.LastSave / 1000) },
	},
	{
		Name: "wait", Arity: 3, Categories: ConnectionCategory,
		Tips:  []string{"request_policy:all_shards", "response_policy:agg_min"},
		Group: "generic", Since: "3.0.0", Summary: "Waits for replicas to acknowledge this connection's writes, and returns how many have.",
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

// wallTime implements TIME, with millisecond resolution.
func wallTime(c *Context) {
	c.Reply.Array(2)
	c.Reply.Bulk(strconv.AppendInt(c.scratch[:0], c.Wall/1000, 10))
	c.Reply.Bulk(strconv.AppendInt(c.scratch[:0], c.Wall%1000*1000, 10))
}

// waitForReplicas implements WAIT. It usually has nothing to wait for, because a write is
// acknowledged only after every in-sync replica has it.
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
		c.Server.AwaitReceipts(c, Acks{Replicas: replicas, Timeout: timeout})
	}
}
