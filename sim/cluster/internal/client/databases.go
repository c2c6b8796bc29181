package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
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

func (d *databaseTask) routingKey() string { return model.DatabaseKeys[0] }

// readsPerDatabase is the number of commands with which the transaction reads one database.
const readsPerDatabase = 3

// next uses the shared connection, so that commands for database 0 follow in the same input.
func (d *databaseTask) next(c *client, t *task) {
	conn, keys := c.connectionTo(c.target(t)), model.DatabaseKeys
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
	for _, words := range d.Commands {
		p.add(words...)
	}
	readAll()
	for range p.ends {
		conn.expect(c, nil)
	}
	p.add("EXEC")
	conn.write(c, p.encoded, t)
	d.client = c.number
	d.Log = conn.log
	d.Ordinal = conn.sent
	conn.write(c, c.encode("SELECT", "0"), nil)
}

func (d *databaseTask) answered(c *client, t *task, reply *resp.Value) {
	defer c.endSideTask(t, nil)
	const reads = workload.Databases * readsPerDatabase
	d.Refused = len(reply.Array) != 2*reads+len(d.Commands)
	if d.Refused {
		return
	}
	d.Before = contentsOf(reply.Array)
	d.After = contentsOf(reply.Array[reads+len(d.Commands):])
	d.Replies = []string{}
	for _, v := range reply.Array[reads:][:len(d.Commands)] {
		if v.Kind == resp.KindInteger {
			d.Replies = append(d.Replies, strconv.FormatInt(v.Int, 10))
		} else {
			d.Replies = append(d.Replies, string(v.Str))
		}
	}
}

// contentsOf converts the replies to the reads of all databases.
func contentsOf(replies []resp.Value) (contents model.DatabaseContents) {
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

func (d *databaseTask) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (d *databaseTask) describe() string {
	if d.Replies == nil {
		return fmt.Sprintf("%s sends %v → no result", clientName(d.client), d.Commands)
	}
	return fmt.Sprintf("%s finds the databases %q and sends %v → %q, leaving %q",
		clientName(d.client), d.Before, d.Commands, d.Replies, d.After)
}
