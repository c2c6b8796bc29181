//go:build external

package browser

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

type idle struct{}

func (idle) Handle(sim.Event)            {}
func (idle) NextDeadline() time.Duration { return sim.Never }

func idleRun() view.Chunk {
	recorder := view.NewRecorder()
	world := sim.New(sim.Config{Observe: recorder.Observe})
	world.AddHost("db", sim.ProgramFunc(func(*sim.Host) sim.Process { return idle{} }), sim.HostOptions{})
	world.Run(time.Second)
	return recorder.Take()
}

func TestPageWithCallsOpensOnTheirDiagram(t *testing.T) {
	page := open(t, view.Meta{Sequence: []view.Step{
		{From: "web", To: "db", Text: "begin", Transaction: 1},
		{From: "web", To: "db", Text: "<i>begin</i>", Transaction: 2},
		{To: "db", Text: "breaks", Transaction: 1, Tone: view.Wrong},
	}}, idleRun())
	const look = `[byID("sequence").hidden, document.querySelector(".head .lanes").textContent,
		...[".arrow", ".spot", ".transaction", ".text i"].map((part) => byID("sequence").querySelectorAll(part).length)].join()`
	if got := Evaluate[string](page, look); got != "false,webdb,2,1,4,0" {
		t.Errorf("the page shows %s", got)
	}
	if !Evaluate[bool](page, `document.querySelector(".step button").click(), byID("sequence").hidden`) {
		t.Error("a step's time does not lead to the timeline")
	}
}

func TestDiagramJoinsALateMessageAndShowsAPartition(t *testing.T) {
	page := open(t, view.Meta{Sequence: []view.Step{
		{Time: 1, Text: "partition", Side: "a", Until: 4},
		{Time: 2, From: "a", To: "b", Text: "sent", Message: 1, IsInFlight: true},
		{Time: 3, To: "c", Text: "meanwhile"},
		{Time: 5, From: "a", To: "b", Text: "arrives", Message: 1},
	}}, idleRun())
	const look = `[".arrow.right", ".in-flight", ".flight", ".partition.side", ".partition.other-side"].map((part) =>
		byID("sequence").querySelectorAll(part).length).join()`
	// One arrow runs through three rows, and each of the three hosts has a bar in three rows.
	if got := Evaluate[string](page, look); got != "1,0,3,3,6" {
		t.Errorf("the diagram has %s", got)
	}
}
