package servedtest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/tools/backup"
	"github.com/ember-cluster/ember/linearizability/redis"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const (
	markBackupFailed  = "a backup failed"
	markRestoreFailed = "a restore failed"
	markRestored      = "a backup with keys was restored"
)

// A backup has each key as it was at one instant while backup-cluster ran, so it counts as a read
// of all keys. Once the command has succeeded, restore-cluster must bring those values into another
// cluster. Faults strike both clusters and the operator's machine.
func TestSimulatedBackup(t *testing.T) {
	always := map[string]string{"appendfsync": "always"}
	source := newCluster("node", 2, 1, always)
	o := &backupOperator{workload: newWorkload(source), target: newCluster("target", 1, 0, always)}
	test := o.workload.test()
	test.Every = 40 * time.Millisecond
	test.Hosts = slices.Concat(test.Hosts, o.target.hosts(), []goroutines.Host{{Name: "operator", Main: o.main, Options: slowDisk}})
	test.Recovered = func() error {
		if err := o.finish(); err != nil {
			return err
		}
		return o.workload.recovered()
	}
	simulate(t, test, 12, markBackupFailed, markRestoreFailed, markRestored)
}

// A backupOperator makes a backup, restores it a second later, and begins again. Its fields are
// what a person would remember, so they survive a crash of the machine.
type backupOperator struct {
	workload *workload
	target   *cluster

	mutex   sync.Mutex
	backups int
	// values are the replies of the latest backup's reads. They are nil unless that backup has
	// succeeded and awaits its restore.
	values []redis.Reply
	// ending stops further backups.
	ending, busy bool
}

func (o *backupOperator) main() {
	for tick := time.Tick(time.Second); ; <-tick {
		if o.values != nil {
			o.restore()
		} else if o.begin() {
			o.backUp()
		}
	}
}

// begin reports whether the operator is to make another backup.
func (o *backupOperator) begin() bool {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.busy = !o.ending
	return o.busy
}

// finish returns an error until the last backup has been restored.
func (o *backupOperator) finish() error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.ending = true; o.busy {
		return errors.New("the last backup has not been restored")
	}
	return nil
}

func (o *backupOperator) arguments(c *cluster) []string {
	return append([]string{"--timeout", "3s", fmt.Sprint("backups/", o.backups)}, c.addresses()...)
}

func (o *backupOperator) backUp() {
	o.backups++
	var reads []*goroutines.Operation[[]string, *redis.Reply]
	for _, key := range keys {
		reads = append(reads, o.workload.history.Call([]string{"GET", key}))
	}
	if backup.Take(o.arguments(o.workload.cluster), os.Stderr, os.Stderr) != 0 {
		goroutines.Mark(markBackupFailed)
		return
	}
	o.values = make([]redis.Reply, len(keys))
	for i, read := range reads {
		read.Return(&o.values[i])
	}
}

func (o *backupOperator) restore() {
	if backup.Restore(append(o.arguments(o.target), "--flush"), os.Stderr, os.Stderr) != 0 {
		goroutines.Mark(markRestoreFailed)
		return
	}
	c := newClient(o.target.addresses())
	for i, key := range keys {
		var err error
		if o.values[i], err = c.do("GET", key); err != nil {
			return
		}
	}
	if o.values[0].Kind != redis.Nil {
		goroutines.Mark(markRestored)
	}
	o.values = nil
}
