package harness

import (
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// A Story describes a run to the user.
type Story struct {
	Timeline string
	Page     string // HTML; empty if the run could not be recorded
}

// Explain calls perform, which must run the script with the given configuration, and describes
// that run.
func Explain(script sim.Script, title string, perform func(sim.Config, sim.Script) (*sim.World, error)) (Story, error) {
	recorder := view.NewRecorder()
	world, err := perform(sim.Config{Observe: recorder.Observe}, script)
	if err != nil {
		return Story{}, err
	}
	meta, err := view.NewMeta(world)
	if err != nil {
		return Story{}, err
	}
	meta.Title = title
	var page strings.Builder
	if err := view.WritePage(&page, meta, recorder.Take()); err != nil {
		return Story{}, err
	}
	return Story{Timeline: view.Timeline(world, &script), Page: page.String()}, nil
}
