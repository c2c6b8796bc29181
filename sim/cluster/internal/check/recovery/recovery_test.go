package recovery

import (
	"math"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func watch(run *facts.Run) { Watch(monitor.Watch(run)) }

func TestRestartFindsTheSyncedWrites(t *testing.T) {
	for _, test := range []struct {
		last        uint64
		value, want string
	}{{1, "1", "durable data"}, {2, "2", ""}, {2, "3", "loaded data"}, {3, "3", ""}} {
		run := factstest.New(t, 1)
		run.Policy = settings.FsyncAlways
		n := run.Start(watch).Fakes[0]
		n.Load()
		n.Write(factstest.Set("a", "1"))
		n.Write(factstest.Set("a", "2"))
		n.Sync()
		n.Write(factstest.Set("a", "3"))
		n.Files = facts.DataFiles{Asked: test.last, Persisted: test.last}
		n = run.Boot(0)
		n.Data.Apply(*factstest.Set("a", test.value))
		n.Load()
		run.Expect(test.want, "")
	}
}

func TestRevivedNodeNeedsANewBootNumber(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	revived := &facts.Revival{Crash: "a crash", ID: run.IDs[0], Boot: 1, State: run.Initial, Initial: run.Initial}
	run.Nodes[0].Revived.Emit(revived)
	run.ExpectOK()
	run.UsedBoots[0] = 1
	run.Nodes[0].Revived.Emit(revived)
	run.Expect("crash points", "already used boot 1")
}

func TestShutdownWithUnsavedKeysIsFound(t *testing.T) {
	run := factstest.New(t, 1)
	run.Dumps = true
	n := run.Start(watch).Fakes[0]
	n.Tick(core.Effect{Kind: core.Stop})
	run.ExpectOK()
	n.Apply(0, factstest.Set("a", "1"))
	n.Tick(core.Effect{Kind: core.Stop})
	run.Expect("dump", "not in its dump")
}

func TestLastDumpMayHaveAKeyThatHasExpired(t *testing.T) {
	for expireAt, want := range map[int64]string{1: "", math.MaxInt64 >> 16: "dump"} {
		run := factstest.New(t, 1)
		run.Dumps = true
		n := run.Start(watch).Fakes[0]
		loaded := factstest.Set("a", "1")
		loaded.ExpireAt = expireAt
		n.Data.Apply(*loaded)
		n.Apply(0, factstest.Delete("a"))
		n.Tick(core.Effect{Kind: core.Stop})
		run.Expect(want, "")
	}
}

func TestBackupNamesOnlyServedSlots(t *testing.T) {
	for index, want := range []string{"", "snapshot"} {
		run := factstest.New(t, 1, 1).Start(watch)
		conn := &facts.Connection{ForBackup: true}
		run.Fakes[index].Execute(conn)
		run.End.Backups = []*facts.Backup{{Log: conn, Header: "SLOTS cluster whole 0-99"}}
		run.Finish()
		run.Expect(want, "")
	}
}
