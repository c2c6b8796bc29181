package command

import "strconv"

var roleSpec = &Spec{
	Name: "role", Arity: 1, Flags: NoScript | Loading | Stale | Fast, Categories: AdminCategory | DangerousCategory,
	Group: "server", Since: "2.8.12", Summary: "Returns this node's replication role, and its primary or replicas.", Complexity: "O(1)",
	Run: role,
}

// role implements ROLE. A primary lists its replicas' offsets, and a replica names its primary.
func role(c *Context) {
	if c.Session.Sentinel {
		sentinelRole(c)
		return
	}
	status := c.Server.Copies()
	if c.isPrimary() {
		c.Reply.Array(3)
		c.Reply.BulkString("master")
		c.Reply.Int(int64(status.Offset))
		c.Reply.Array(len(status.Replicas))
		for _, replica := range status.Replicas {
			c.Reply.Array(3)
			c.Reply.BulkString(replica.Node.Host)
			c.Reply.BulkString(strconv.Itoa(int(dataPort(c.Session, &replica.Node))))
			c.Reply.BulkString(strconv.FormatUint(replica.Offset, 10))
		}
		return
	}
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	primary, _ := view.State.Node(own.Primary)
	state := "connected"
	switch {
	case !status.Linked:
		state = "connect"
	case !status.Whole:
		state = "sync"
	}
	c.Reply.Array(5)
	c.Reply.BulkString("slave")
	c.Reply.BulkString(primary.Host)
	c.Reply.Int(int64(dataPort(c.Session, &primary)))
	c.Reply.BulkString(state)
	c.Reply.Int(int64(status.Offset))
}
