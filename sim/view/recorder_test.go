package view_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// thinker reports a fact with the reserved name "state".
type thinker struct{}

func (thinker) Handle(sim.Event)            {}
func (thinker) NextDeadline() time.Duration { return sim.Never }
func (thinker) Facts(f *view.Facts)         { f.Set("state", "thinking", view.Plain) }

func TestProcessStateDoesNotHideHostState(t *testing.T) {
	recorder := view.NewRecorder()
	world := sim.New(sim.Config{Seed: 1, Observe: recorder.Observe})
	world.AddHost("thinker", sim.ProgramFunc(func(*sim.Host) sim.Process { return thinker{} }), sim.HostOptions{})
	world.Run(time.Second)
	chunk := recorder.Take()
	var got []string
	for i, name := range chunk.Facts.Name {
		got = append(got, chunk.Texts[name]+": "+chunk.Texts[chunk.Facts.Value[i]])
	}
	if want := []string{"state: down", "state: up", "process state: thinking"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
