package operator

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// The operator and the checks recognize some errors by their text. If core rewords one, the
// operator stops retrying it, or a check stops applying, and no run fails.
func TestRecognizedErrorsExistInCore(t *testing.T) {
	top, _ := filepath.Glob("../../../../core/*.go")
	below, _ := filepath.Glob("../../../../core/*/*.go")
	errorText := regexp.MustCompile(`"(ERR|LOADING) [^"\n]*`)
	components, _ := filepath.Glob("../../../../core/*/*/*.go")
	var all strings.Builder
	for _, name := range slices.Concat(top, below, components) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.WriteString(strings.ToLower(strings.Join(errorText.FindAllString(string(source), -1), "\n")))
	}
	for _, part := range append([]string{facts.NotAppliedError[1:]}, transientErrors...) {
		if !strings.Contains(all.String(), strings.ToLower(part)) {
			t.Errorf("no error in core contains %q", part)
		}
	}
}

// A forgotten node is alone in a new cluster, where it would serve the slot without its keys.
func TestNoSlotIsAssignedAtAForgottenNode(t *testing.T) {
	run := factstest.New(t, 1, 1).Start()
	run.Repairs = true
	run.Leaving[1] = true
	run.Reference = func() *topology.State { return run.Initial }
	g := &Group{env: &env.Env{Layout: layout.New(nil), Facts: &run.Run, Goals: &expectation.Tracker{Run: &run.Run}}}
	assign := &command{node: 1, args: []string{"CLUSTER", "SETSLOT", "0", "NODE", "#node-2"}}
	if g.isFutile(assign, false) {
		t.Error("the command is withheld from a node that is still a member")
	}
	solo, err := topology.Build(wire.ClusterID{2}, topology.ShardSpec{ID: topology.ShardID{9}, Nodes: run.Initial.Nodes()[1:]})
	if err != nil {
		t.Fatal(err)
	}
	run.Fakes[1].Config = solo
	if !g.isFutile(assign, false) {
		t.Error("the command is sent to a forgotten node")
	}
	if stable := (&command{node: 1, args: []string{"CLUSTER", "SETSLOT", "0", "STABLE"}}); g.isFutile(stable, false) {
		t.Error("a command that assigns no slot is withheld")
	}
	// A cluster that began with empty nodes has no reference while all its members are down.
	run.Reference = func() *topology.State { return nil }
	if !g.isFutile(assign, false) {
		t.Error("the command is sent to a forgotten node while the members are down")
	}
}
