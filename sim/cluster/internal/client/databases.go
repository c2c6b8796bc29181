package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// databaseTask is the side task for workload.InputDatabases.
type databaseTask struct {
	facts.DatabaseTask
	client int
}

func parseDatabaseTask(args []string) (sideTask, error) {
	task := &databaseTask{}
	for _, text := range args[1:] {
		task.Commands = append(task.Commands, strings.Split(text, ","))
		if replies, _ := task.Before.Run(task.Commands); slices.Contains(replies, "") {
			return nil, fmt.Errorf("%s does not support %q, or needs a SELECT before it", workload.InputDatabases, text)
		}
	}
	return task, nil
}

func (n *databaseTask) routingKey() string { return workload.DatabaseKeys[0] }

// readsPerDatabase is the number of commands with which the transaction reads one database.
const readsPerDatabase = 3

// next uses the shared connection, so that commands for database 0 follow in the same input.
func (n *databaseTask) next(c *client, t *task) {
	conn, keys := c.connectionTo(c.target(t)), workload.DatabaseKeys
	var p pipeline
	readAll := func() {
		for database := 1; database <= workload.Databases; database++ {
			p.add("SELECT", strconv.Itoa(database))
			p.add("MGET", keys[0], keys[1])
			p.add(workload.ReadAll(keys[2])...)
		}
	}
	p.add("MULTI")
	readAll()
	for _, words := range n.Commands {
		p.add(words...)
	}
	readAll()
	for range p.ends {
		conn.expect(c, nil)
	}
	p.add("EXEC")
	conn.write(c, p.encoded, t)
	n.client = c.number
	n.Log = conn.log
	n.Ordinal = conn.sent
	conn.write(c, c.encode("SELECT", "0"), nil)
}

func (n *databaseTask) answered(c *client, t *task, reply *resp.Value) {
	defer c.endSideTask(t, nil)
	const reads = workload.Databases * readsPerDatabase
	n.Refused = len(reply.Array) != 2*reads+len(n.Commands)
	if n.Refused {
		return
	}
	n.Before = contentsOf(reply.Array)
	n.After = contentsOf(reply.Array[reads+len(n.Commands):])
	n.Replies = []string{}
	for _, v := range reply.Array[reads:][:len(n.Commands)] {
		if v.Kind == resp.KindInteger {
			n.Replies = append(n.Replies, strconv.FormatInt(v.Int, 10))
		} else {
			n.Replies = append(n.Replies, string(v.Str))
		}
	}
}

// contentsOf converts the replies to the reads of all databases.
func contentsOf(replies []resp.Value) (contents workload.DatabaseContents) {
	for i := range contents {
		reads := replies[i*readsPerDatabase:]
		for key, value := range reads[1].Array {
			contents[i][key] = string(value.Str)
		}
		for _, element := range reads[2].Array {
			contents[i][2] += string(element.Str) + " "
		}
	}
	return contents
}

func (n *databaseTask) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (n *databaseTask) describe() string {
	if n.Replies == nil {
		return fmt.Sprintf("%s sends %v → no result", clientName(n.client), n.Commands)
	}
	return fmt.Sprintf("%s finds the databases %q and sends %v → %q, leaving %q",
		clientName(n.client), n.Before, n.Commands, n.Replies, n.After)
}
