package sidetask

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// databaseTask is the side task for workload.InputDatabases. The client ignores the replies. The
// checks of replicas, logs and observers judge what the transaction has changed.
type databaseTask struct {
	client.Side
	commands [][]string
	ran      bool
}

// databaseCommand matches the commands that the input may have. None can reach database 0, whose
// changes must be in the history.
var databaseCommand = regexp.MustCompile(fmt.Sprintf(
	`^(SELECT,%[1]s|SWAPDB,%[1]s,%[1]s|FLUSHDB|DBSIZE|(SET|RPUSH),%[2]s,%[2]s|MOVE,%[2]s,%[1]s|COPY,%[2]s,%[2]s,DB,%[1]s,REPLACE)$`,
	fmt.Sprintf("[1-%d]", workload.Databases), "[^,]*"))

func parseDatabaseTask(args []string) (client.SideTask, error) {
	task := &databaseTask{Side: client.Side{Route: workload.DatabaseKeys[0]}}
	for _, text := range args[1:] {
		if !databaseCommand.MatchString(text) || !strings.HasPrefix(args[1], "SELECT,") {
			return nil, fmt.Errorf("%s does not support %q, or needs a SELECT before it", workload.InputDatabases, text)
		}
		task.commands = append(task.commands, strings.Split(text, ","))
	}
	return task, nil
}

// Start uses the shared connection, so that commands for database 0 follow in the same input.
func (d *databaseTask) Start() {
	var reads [][]string
	for database, keys := 1, workload.DatabaseKeys; database <= workload.Databases; database++ {
		reads = append(reads, []string{"SELECT", strconv.Itoa(database)}, []string{"MGET", keys[0], keys[1]}, workload.ReadAll(keys[2]))
	}
	commands := slices.Concat([][]string{{"MULTI"}}, reads, d.commands, reads, [][]string{{"EXEC"}})
	d.UseShared(d.Target())
	d.AskAll(commands, func(index int, reply *resp.Value) {
		if index == len(commands)-1 {
			d.ran = reply.Kind == resp.KindArray
			d.Finish()
		}
	})
	d.Send("SELECT", "0")
}

func (d *databaseTask) Describe() string {
	return fmt.Sprintf("sends %v → EXEC ran: %t", d.commands, d.ran)
}
