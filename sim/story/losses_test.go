package story_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/storage"
)

// A writer appends the first word of each input to a file, and then syncs if there is a second.
type writer struct{ file storage.File }

func (writer) NextDeadline() time.Duration { return sim.Never }

func (w writer) Handle(e sim.Event) {
	w.file.Append([]byte(e.Args[0]))
	if len(e.Args) > 1 {
		w.file.Sync()
	}
}

func TestAPowerLossNamesExactlyTheWritesThatItHasDestroyed(t *testing.T) {
	const text = `
		1s input a durable-record sync
		2s disk-sync-error hosts=a amount=1000000ppm for=1s
		2500ms input a failed-sync sync
		4s input a never-synced
		5s crash hosts=a for=1m`
	plan, err := sim.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	outcomes := map[bool]int{}
	for seed := range uint64(20) {
		trace := story.NewTrace()
		world := sim.New(sim.Config{Seed: seed, Observe: trace.Observe})
		host := world.AddHost("a", sim.ProgramFunc(func(h *sim.Host) sim.Process {
			file, _ := h.Disk().Create("log")
			h.Disk().Sync()
			return writer{file}
		}), sim.HostOptions{})
		if err := world.Load(plan); err != nil {
			t.Fatal(err)
		}
		world.Run(6 * time.Second)
		run := story.RunOf(world, &sim.Script{Plan: plan})
		run.Trace = trace
		report := story.Tell(run).Text()
		file, _ := host.SimulatedDisk().Open("log")
		stored := make([]byte, 100)
		file.ReadAt(stored, 0)
		for _, record := range []string{"durable-record", "failed-sync", "never-synced"} {
			isLost := !strings.Contains(string(stored), record)
			if strings.Contains(report, `("`+record+`")`) != isLost {
				t.Errorf("seed %d: the file has %q, and the report is:\n%s", seed, stored, report)
			}
			outcomes[isLost]++
		}
	}
	if outcomes[true] == 0 || outcomes[false] <= 20 {
		t.Errorf("the seeds lose %d records, and keep %d", outcomes[true], outcomes[false])
	}
}
