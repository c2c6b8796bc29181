package workload

import (
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// InputDatabases runs commands on the databases 1 to Databases in a transaction, which also reads
// all their keys before and after. It needs standalone mode. Commas separate a command's words:
//
//	1.5s input client-1 databases SELECT,2 SET,s0,1.7 MOVE,s0,1 SWAPDB,1,3 FLUSHDB
const InputDatabases = "databases"

// Databases is the highest database that InputDatabases uses.
const Databases = model.TaskDatabases

// databaseTask draws an InputDatabases.
func (d *drawer) databaseTask() []string {
	database := func() string { return strconv.Itoa(1 + d.source.IntN(Databases)) }
	args := []string{InputDatabases, "SELECT," + database()}
	for range d.source.IntN(5) {
		key, value := Choose(d.source, model.DatabaseKeys[:]), strings.TrimSuffix(d.value(), ",")
		write := "SET," + key + "," + value
		if strings.HasSuffix(key, ":list") {
			write = "RPUSH," + key + "," + value
		}
		args = append(args, Choose(d.source, []string{
			write, write, write, write, "SELECT," + database(), "DBSIZE", "FLUSHDB", "MOVE," + key + "," + database(), "MOVE," + key + "," + database(),
			"COPY," + key + "," + key + ",DB," + database() + ",REPLACE", "SWAPDB," + database() + "," + database(), "SWAPDB," + database() + "," + database(),
		}))
	}
	// The last word often names a database that the task changes.
	last := args[len(args)-1]
	observed, err := strconv.Atoi(last[strings.LastIndex(last, ",")+1:])
	if err != nil {
		observed = 1 + d.source.IntN(Databases)
	}
	d.observe(observed, Choose(d.source, model.DatabaseKeys[1:]), beforehand)
	return args
}
