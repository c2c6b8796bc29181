package cluster

import (
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// features records what the nodes of a run did; see [Features].
type features struct {
	boots   []*facts.Node
	calls   []*command.Statistics // of each boot
	effects [256]bool             // by kind
	points  [marks.PointCount]bool
	// settings has the settings of each boot, and those after each CONFIG SET.
	settings []settings.Settings
}

// watch records the effects and mutations of a boot.
func (f *features) watch(n *facts.Node) {
	f.boots = append(f.boots, n)
	n.Outputs.Subscribe(func(effect *core.Effect) { f.effects[effect.Kind] = true })
}

// watchBoot makes a node that is about to start report to f.
func (f *features) watchBoot(options *core.Options) {
	options.Statistics = command.NewStatistics()
	f.calls = append(f.calls, options.Statistics)
	initial := *options.Settings
	initial.FullCoverage = options.RequireFullCoverage
	initial.ReadsWhenDown = options.AllowReadsWhenDown
	initial.QueryBuffer = int64(options.Limits.QueryBuffer)
	f.settings = append(f.settings, initial)
	reconfigure, take := options.Reconfigure, options.Points
	options.Reconfigure = func(changed *settings.Settings) error {
		f.settings = append(f.settings, *changed)
		return reconfigure(changed)
	}
	options.Points = func(p marks.Point) bool {
		taken := take.Take(p)
		f.points[p] = f.points[p] || taken
		return taken
	}
}

// mutationNames has the kinds of mutation that core.Observer.Applied gets.
var mutationNames = map[keyspace.MutationKind]string{
	keyspace.Set: "set", keyspace.Append: "append", keyspace.Delete: "delete", keyspace.ExpireAt: "expire-at", keyspace.Persist: "persist",
	keyspace.FlushSlot: "flush-slot", keyspace.FlushAll: "flush-all", keyspace.Overwrite: "overwrite", keyspace.Add: "add", keyspace.Remove: "remove",
	keyspace.Insert: "insert", keyspace.Cut: "cut", keyspace.Replace: "replace", keyspace.Rename: "rename", keyspace.ExpireFields: "expire-fields",
	keyspace.Copy: "copy", keyspace.ChangeStream: "change-stream", keyspace.RemoveRange: "remove-range",
}

// choices returns the values of the settings for which each value is a feature of its own.
func choices() map[string][]string {
	return map[string][]string{
		"appendfsync": {settings.FsyncAlways, settings.FsyncEverySecond, settings.FsyncNever}, "appendonly": {"yes", "no"},
		"maxmemory-policy": evictionPolicies()[1:],
	}
}

// commandSpecs returns all commands, with subcommands in place of their containers.
func commandSpecs() (all []*command.Spec) {
	for _, spec := range command.Specs() {
		if len(spec.Subcommands) == 0 {
			all = append(all, spec)
		}
		all = append(all, spec.Subcommands...)
	}
	return all
}

// Features returns the sorted names of everything that a run can produce, so that a sweep can
// report what it never did:
//
//	command:cluster|meet   a node executed the command
//	effect:sync            a node returned this kind of effect to its driver
//	fault:crash            a fault of this kind began
//	mark:keys-moved        a node hit the mark
//	mutation:rename        a node applied this kind of mutation
//	nesting:multi+db       a composed operation succeeded within these wrappers
//	option:zadd|GT         one of its commands succeeded with this keyword
//	point:small-page       a node took the rare branch at the buggify point
//	setting:maxmemory      a node had the setting at a value other than the default
//	setting:appendonly=no  a node had the setting at this value
func Features() []string {
	all := compose.Features()
	add := func(kind string, names ...string) {
		for _, name := range names {
			all = append(all, kind+":"+name)
		}
	}
	add("mark", marks.Names()...)
	add("point", marks.PointNames()...)
	add("mutation", slices.Sorted(maps.Values(mutationNames))...)
	for _, spec := range commandSpecs() {
		add("command", spec.Name)
	}
	for kind := core.Reply; kind <= core.ReturnClient; kind++ {
		add("effect", kind.String())
	}
	for _, kind := range sim.FaultKinds() {
		add("fault", kind.String())
	}
	defaults, values := settings.Default(), choices()
	for _, p := range defaults.Parameters() {
		for _, value := range values[p.Name] {
			add("setting", p.Name+"="+value)
		}
		if values[p.Name] == nil {
			add("setting", p.Name)
		}
	}
	slices.Sort(all)
	return all
}

// Features returns the sorted names of what the run produced; see [Features].
func (r *Result) Features() []string {
	f, produced := &r.Cluster.features, map[string]bool{}
	//unordered: the result is sorted
	for name := range r.Marks {
		produced["mark:"+name] = true
	}
	//unordered: the result is sorted
	for name, count := range r.Faults {
		produced["fault:"+name] = count > 0
	}
	for p := range marks.PointCount {
		produced["point:"+p.String()] = f.points[p]
	}
	for kind, returned := range f.effects {
		if returned {
			produced["effect:"+core.EffectKind(kind).String()] = true
		}
	}
	for _, spec := range commandSpecs() {
		produced["command:"+spec.Name] = slices.ContainsFunc(f.calls, func(s *command.Statistics) bool {
			return s.Calls(spec) > 0
		})
	}
	for _, name := range r.Cluster.clients.Features() {
		produced[name] = true
	}
	f.addMutations(produced)
	f.addSettings(produced)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(produced)), func(name string) bool { return !produced[name] })
}

func (f *features) addMutations(produced map[string]bool) {
	var seen [256]bool
	for _, n := range f.boots {
		for _, mutation := range n.Ledger.Mutations(0, n.Ledger.Len()) {
			if name, named := mutationNames[mutation.Kind]; named && !seen[mutation.Kind] {
				produced["mutation:"+name] = true
			}
			seen[mutation.Kind] = true
		}
	}
}

func (f *features) addSettings(produced map[string]bool) {
	defaults, values := settings.Default(), choices()
	usual := defaults.Parameters()
	for i := range f.settings {
		for at, p := range f.settings[i].Parameters() {
			switch {
			case values[p.Name] != nil:
				produced["setting:"+p.Name+"="+p.Value] = true
			case p != usual[at]:
				produced["setting:"+p.Name] = true
			}
		}
	}
}
