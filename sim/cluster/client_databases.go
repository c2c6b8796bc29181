package cluster

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// databaseTask is the side task for workload.InputDatabases.
type databaseTask struct {
	client   int
	commands [][]string
	// log and ordinal identify the EXEC.
	log     *connectionLog
	ordinal uint64
	// refused is set if the transaction certainly did not run.
	refused bool
	// before and after are the databases as the transaction read them, and replies are those to its
	// commands. replies is nil unless the client got them.
	before, after databaseContents
	replies       []string
}

func parseDatabaseTask(args []string) (sideTask, error) {
	task, trial := &databaseTask{}, databaseModel{}
	for _, text := range args[1:] {
		words := strings.Split(text, ",")
		if trial.run(words) == "" {
			return nil, fmt.Errorf("%s does not support %q, or needs a SELECT before it", workload.InputDatabases, text)
		}
		task.commands = append(task.commands, words)
	}
	return task, nil
}

func (d *databaseTask) routingKey() string { return workload.DatabaseKeys[0] }

// readsPerDatabase is the number of commands with which the transaction reads one database.
const readsPerDatabase = 3

// next uses the shared connection, so that commands for database 0 follow in the same input.
func (d *databaseTask) next(c *client, t *task) {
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
	for _, words := range d.commands {
		p.add(words...)
	}
	readAll()
	for range p.ends {
		conn.expect(c, nil)
	}
	p.add("EXEC")
	conn.write(c, p.encoded, t)
	d.client, d.log, d.ordinal = c.number, conn.log, conn.sent
	conn.write(c, c.encode("SELECT", "0"), nil)
}

func (d *databaseTask) answered(c *client, t *task, reply *resp.Value) {
	defer c.endSideTask(t, nil)
	const reads = workload.Databases * readsPerDatabase
	if d.refused = len(reply.Array) != 2*reads+len(d.commands); d.refused {
		return
	}
	d.before, d.after = contentsOf(reply.Array), contentsOf(reply.Array[reads+len(d.commands):])
	d.replies = []string{}
	for _, v := range reply.Array[reads:][:len(d.commands)] {
		if v.Kind == resp.KindInteger {
			d.replies = append(d.replies, strconv.FormatInt(v.Int, 10))
		} else {
			d.replies = append(d.replies, string(v.Str))
		}
	}
}

// contentsOf converts the replies to the reads of all databases.
func contentsOf(replies []resp.Value) (contents databaseContents) {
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
	if d.replies == nil {
		return fmt.Sprintf("%s sends %v → no result", clientName(d.client), d.commands)
	}
	return fmt.Sprintf("%s finds the databases %q and sends %v → %q, leaving %q", clientName(d.client), d.before, d.commands, d.replies, d.after)
}
