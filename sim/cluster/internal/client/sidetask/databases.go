package sidetask

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// databaseTask is the side task for workload.InputDatabases.
type databaseTask struct {
	facts.DatabaseTask
	client.Side
}

func parseDatabaseTask(args []string) (client.SideTask, error) {
	task := &databaseTask{Side: client.Side{Route: model.DatabaseKeys[0]}}
	for _, text := range args[1:] {
		task.Commands = append(task.Commands, strings.Split(text, ","))
		if replies, _ := task.Before.Run(task.Commands); slices.Contains(replies, "") {
			return nil, fmt.Errorf("%s does not support %q, or needs a SELECT before it", workload.InputDatabases, text)
		}
	}
	return task, nil
}

// readsPerDatabase is the number of commands with which the transaction reads one database.
const readsPerDatabase = 3

// Start uses the shared connection, so that commands for database 0 follow in the same input.
func (d *databaseTask) Start() {
	var reads [][]string
	for database, keys := 1, model.DatabaseKeys; database <= workload.Databases; database++ {
		reads = append(reads, []string{"SELECT", strconv.Itoa(database)}, []string{"MGET", keys[0], keys[1]}, workload.ReadAll(keys[2]))
	}
	commands := slices.Concat([][]string{{"MULTI"}}, reads, d.Commands, reads, [][]string{{"EXEC"}})
	d.UseShared(d.Target())
	d.AskAll(commands, func(index int, reply *resp.Value) {
		if index == len(commands)-1 {
			d.executed(reply)
		}
	})
	d.Sent = d.Last()
	d.Send("SELECT", "0")
}

func (d *databaseTask) executed(reply *resp.Value) {
	defer d.Finish()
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

func (d *databaseTask) Record(h *facts.History) { h.Databases = append(h.Databases, &d.DatabaseTask) }

func (d *databaseTask) Describe() string {
	if d.Replies == nil {
		return fmt.Sprintf("sends %v → no result", d.Commands)
	}
	return fmt.Sprintf("finds the databases %q and sends %v → %q, leaving %q", d.Before, d.Commands, d.Replies, d.After)
}
