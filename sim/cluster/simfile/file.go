package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

const (
	// warmUp is when clients begin. By then the replicas are in sync, and the voters are spread
	// over the zones.
	warmUp = 5 * time.Second
	// aftermath is how long a run goes on after its last line, unless it has a duration.
	aftermath = 10 * time.Second
	// probeInterval is the precision of the outages.
	probeInterval = 20 * time.Millisecond
)

// A File is a parsed .sim file.
type File struct {
	// Name is the scenario's name, and Summary the first line of the comment at the top.
	Name, Summary string
	// Seed is nil unless the file has one.
	Seed *uint64
	// Version is that of the program that has saved the file, or empty.
	Version string
	// Warnings say what a run will leave out, or may do other than the user expects.
	Warnings []string

	path string
	// saved is set if the file is a saved run. The remaining fields then do not apply.
	saved *sim.Script
	// line is the number of the line that is being parsed.
	line int
	// origins has the numbers of the lines that an error of package cluster may name.
	origins map[string]int

	config cluster.Config
	// directives are the settings in the first line of nodes, and server is their result.
	directives  []config.Directive
	server      *config.Config
	notModelled []string
	shape       shape
	// placeable has the indexes of the nodes that may be in a shard at the start.
	placeable    []int
	zones        []string
	betweenZones time.Duration
	loads        []load
	events       []event
	// duration is 0 unless the file has one.
	duration time.Duration
}

// Parse parses the lines of a file. The path names it in errors, and locates its configuration
// files.
func Parse(path string, texts []string) (*File, error) {
	f := &File{path: path, origins: map[string]int{}, config: cluster.DefaultConfig(0, 0, 0)}
	lines := splitLines(texts)
	var err error
	if script, notSaved := sim.ParseScript(strings.Join(texts, "\n")); notSaved == nil {
		err = f.adopt(script, lines)
	} else {
		f.describe(texts)
		err = f.parse(lines)
	}
	if err == nil {
		return f, nil
	}
	var located interface{ Line() string }
	if errors.As(err, &located) {
		f.line = f.origins[located.Line()]
	}
	text := strings.NewReplacer("cluster: ", "", "sim: ", "").Replace(err.Error())
	if f.line == 0 {
		return nil, fmt.Errorf("%s: %s", path, text)
	}
	return nil, fmt.Errorf("%s, line %d: %s", path, f.line, text)
}

// describe takes the name from the path, and the summary from the comment at the top.
func (f *File) describe(texts []string) {
	name := strings.TrimSuffix(filepath.Base(f.path), ".sim")
	f.Name = cmp.Or(strings.Join(strings.Fields(name), "-"), "file")
	f.Summary = f.path
	if comment, ok := strings.CutPrefix(strings.TrimSpace(texts[0]), "#"); ok {
		f.Summary = cmp.Or(strings.TrimSpace(comment), f.path)
	}
}

// A statement is a kind of line that does not begin with a time.
type statement struct {
	word  string
	parse func(words []string) error
}

// parse parses a file that is not a saved run. Its lines may be in any order, so it takes the
// hosts first, and then what refers to them.
func (f *File) parse(lines []line) error {
	var explicit sim.Script
	header := []statement{
		{"format", is("format", "1")}, {"program", is("program", "ember")}, {"version", one(into(&f.Version, parseWord))},
		{"scenario", one(into(&f.Name, parseWord))}, {"seed", one(f.parseSeed)}, {"duration", one(into(&f.duration, parsePositiveTime))},
	}
	nodes := statement{"nodes", f.parseNodes}
	others := []statement{
		{"network", f.parseNetwork}, {"clients", f.parseClients}, {"data", f.parseData}, {"expect", f.parseExpect},
		{"set", f.explicitLine("set", &explicit.Settings)}, {"host", f.explicitLine("host", &explicit.Hosts)},
	}
	steps := []func() error{
		func() error { return f.checkWords(lines, slices.Concat([]statement{nodes}, others, header)) },
		func() error { return f.parseStatements(lines, append(header, nodes)) },
		func() error { return f.finishNodes(lines) },
		func() error { return f.parseStatements(lines, others) },
		func() error { return f.finishHosts(explicit) },
		func() error { return f.each(lines, (*line).isTimed, f.parseEvent) },
		f.finishRun,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// each parses the lines that match. After an error, f.line has the number of its line.
func (f *File) each(lines []line, matches func(*line) bool, parse func(*line) error) error {
	for i := range lines {
		if l := &lines[i]; matches(l) {
			f.line = l.number
			if err := parse(l); err != nil {
				return err
			}
		}
	}
	f.line = 0
	return nil
}

func everyLine(*line) bool { return true }

// checkWords returns an error if a line begins with an unknown word, or repeats an earlier one.
func (f *File) checkWords(lines []line, statements []statement) error {
	var valid []string
	for _, s := range statements {
		valid = append(valid, s.word)
	}
	given := map[string]int{}
	return f.each(lines, everyLine, func(l *line) error {
		word := l.words[0]
		switch err := l.checkCharacters(); {
		case err != nil || l.isTimed():
			return err
		case slices.Contains(verbs(), word):
			return fmt.Errorf("a time must come first, as in: 10s %s", l.text)
		case isSetting(keyOf(word)):
			return fmt.Errorf("a setting belongs in the line of nodes, as in: nodes 6 %s=VALUE", keyOf(word))
		case !slices.Contains(valid, word):
			return unknown("kind of line", word, valid)
		}
		var keys []string
		switch {
		case word == "seed" || word == "duration" || word == "scenario" || word == "data":
			keys = []string{word}
		case word == "network" && !strings.Contains(l.text, "between="):
			for _, option := range l.words[1:] {
				keys = append(keys, keyOf(option))
			}
		case word == "nodes":
			for _, option := range l.words[1:] {
				if key := keyOf(option); key == "shards" || key == "replicas" {
					keys = append(keys, key)
				}
			}
		}
		for _, key := range keys {
			if earlier := given[key]; earlier != 0 && earlier != l.number {
				return fmt.Errorf("line %d gives %s already", earlier, key)
			}
			given[key] = l.number
		}
		return nil
	})
}

func (f *File) parseStatements(lines []line, statements []statement) error {
	return f.each(lines, everyLine, func(l *line) error {
		if at := slices.IndexFunc(statements, func(s statement) bool { return s.word == l.words[0] }); at >= 0 {
			f.origins[l.words[0]] = cmp.Or(f.origins[l.words[0]], l.number)
			return statements[at].parse(l.words[1:])
		}
		return nil
	})
}

// one returns the parser of a line that has one value.
func one(set func(string) error) func([]string) error {
	return func(words []string) error {
		if len(words) != 1 {
			return errors.New("the line takes one value")
		}
		return set(words[0])
	}
}

// is returns the parser of a line that can have only one value.
func is(word, want string) func([]string) error {
	return one(func(text string) error {
		if text != want {
			return fmt.Errorf("unsupported %s %s, want %s", word, text, want)
		}
		return nil
	})
}

func parseWord(text string) (string, error) { return text, nil }

func (f *File) parseSeed(text string) error {
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return fmt.Errorf("%q is not a seed, which is a whole number", text)
	}
	f.Seed = &seed
	return nil
}

// comparison matches an operator with the spaces around it.
var comparison = regexp.MustCompile(`\s*([<=>]+)\s*`)

// parseExpect parses "expect outage<3s lost=0". Package cluster checks the conditions.
func (f *File) parseExpect(words []string) error {
	text := comparison.ReplaceAllString(strings.Join(words, " "), "$1")
	conditions := strings.Fields(strings.ReplaceAll(text, ",", " "))
	if len(conditions) == 0 {
		return errors.New("expect takes conditions, as in: expect outage<3s lost=0")
	}
	for _, condition := range conditions {
		f.origins["expect "+condition] = f.line
	}
	f.config.Expect = append(f.config.Expect, conditions...)
	return nil
}

// explicitLine returns the parser of the set or the host lines of a saved run.
func (f *File) explicitLine(word string, list *[]sim.Setting) func([]string) error {
	return func(words []string) error {
		if len(words) == 0 || strings.Contains(words[0], "=") || (word == "set" && isSetting(words[0])) {
			return fmt.Errorf("%s takes a name and values, as in a saved run; a setting of embernode belongs in the line of nodes", word)
		}
		setting := sim.Setting{Name: words[0]}
		if earlier := f.origins[word+" "+setting.Name]; earlier != 0 {
			return fmt.Errorf("line %d gives %s %s already", earlier, word, setting.Name)
		}
		f.origins[word+" "+setting.Name] = f.line
		*list = append(*list, setting)
		return parseOptions(words[1:], nil, nil, func(key, text string) bool {
			values := &(*list)[len(*list)-1].Values
			*values = append(*values, sim.Value{Key: key, Text: text})
			return true
		})
	}
}

// finishNodes forms the shards, and adds the nodes that join later.
func (f *File) finishNodes(lines []line) error {
	if len(f.config.Nodes) > 0 {
		f.line = f.origins["nodes"]
		if err := f.formShards(); err != nil {
			return err
		}
	}
	adds := func(l *line) bool { return l.isTimed() && len(l.words) > 1 && l.words[1] == "add-nodes" }
	return f.each(lines, adds, func(l *line) (err error) {
		if f.server == nil {
			return errors.New("add-nodes needs a line of nodes")
		}
		l.added, err = f.addNodes(l.words[2:], true, option{"together", into(&l.together, parseYesNo)})
		return err
	})
}

// finishHosts adds the default clients, and lets the set and host lines override the others.
func (f *File) finishHosts(explicit sim.Script) error {
	hasHost := func(kind string) bool {
		return slices.ContainsFunc(explicit.Hosts, func(host sim.Setting) bool { return strings.HasPrefix(host.Name, kind) })
	}
	if len(f.config.Nodes) == 0 && !hasHost("node-") {
		return errors.New("the file has no nodes: begin with a line such as: nodes 6")
	}
	if len(f.config.Clients) == 0 && !hasHost("client-") {
		if err := f.parseClients([]string{"4"}); err != nil {
			return err
		}
	}
	f.addDistances()
	if f.server != nil || len(f.config.Expect) > 0 {
		f.config.ProbeInterval = probeInterval
	}
	f.config.Strict = true
	f.config.Rejoins = f.server != nil
	f.config.ZoneNames = f.zones
	described := f.config
	if f.server == nil { // a Script needs a node, and the host lines have them
		described.Nodes = cluster.DefaultConfig(0, 1, 0).Nodes
	}
	script, err := cluster.NewScript(f.Name, described, sim.Plan{})
	if err != nil {
		return err
	}
	if f.server == nil {
		script.Hosts = script.Hosts[1:]
	}
	script.Settings = override(script.Settings, explicit.Settings)
	script.Hosts = override(script.Hosts, explicit.Hosts)
	if f.config, _, err = cluster.FromScript(script); err != nil {
		return err
	}
	if hasChaos(explicit.Settings) {
		if f.duration != 0 {
			f.line = f.origins["duration"]
			return errors.New("set run chaos gives the duration already")
		}
		f.duration = f.config.Chaos
	}
	return nil
}

// override appends the values of each explicit line to the line with its name, where they replace
// the earlier ones.
func override(lines, explicit []sim.Setting) []sim.Setting {
	for _, e := range explicit {
		if at := slices.IndexFunc(lines, func(s sim.Setting) bool { return s.Name == e.Name }); at >= 0 {
			lines[at].Values = append(lines[at].Values, e.Values...)
		} else {
			lines = append(lines, e)
		}
	}
	return lines
}

// Duration returns the virtual time at which the faults end. It is 0 for a saved run.
func (f *File) Duration() time.Duration {
	if f.saved != nil {
		return 0
	}
	return f.config.Chaos
}

// Script returns the saved run of a seed.
func (f *File) Script(seed uint64) (sim.Script, error) {
	if f.saved != nil {
		script := f.saved.Clone()
		script.Seed = seed
		return script, nil
	}
	plan := f.drawEvents(seed)
	for i := range f.loads {
		source := random.Derive(seed, fmt.Sprint("file/clients/", i))
		plan.Inputs = append(plan.Inputs, f.loads[i].draw(source, i+1, f.config.Chaos)...)
	}
	slices.SortStableFunc(plan.Faults, func(a, b sim.Fault) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(plan.Inputs, func(a, b sim.Input) int { return cmp.Compare(a.At, b.At) })
	config := f.config
	config.Seed = seed
	return cluster.NewScript(f.Name, config, plan)
}

// drawEvents gives each line a random stream of its own, so that two files that differ in other
// lines draw the same for it.
func (f *File) drawEvents(seed uint64) (plan sim.Plan) {
	for i := range f.events {
		f.events[i].draw(random.Derive(seed, fmt.Sprint("file/event/", i)), &plan)
	}
	return plan
}

// Setting returns a line for each shard of a small cluster, with its primary first, and one for the
// spares.
func (f *File) Setting() (lines []string) {
	const mostListed = 24
	if f.saved != nil || len(f.config.Nodes) > mostListed {
		return nil
	}
	list := func(matches func(n *cluster.NodeConfig) bool) (names []string) {
		for i := range f.config.Nodes {
			n := &f.config.Nodes[i]
			if zone := n.Placement.Zone; matches(n) && 0 < zone && zone <= len(f.zones) {
				names = append(names, fmt.Sprintf("%s (%s)", nodeName(n.Number), f.zones[zone-1]))
			} else if matches(n) {
				names = append(names, nodeName(n.Number))
			}
		}
		return names
	}
	for _, primary := range f.config.Nodes {
		if primary.Share > 0 {
			members := list(func(n *cluster.NodeConfig) bool { return n.Number == primary.Number || n.Follows == primary.Number })
			lines = append(lines, fmt.Sprintf("shard %d: %s", len(lines)+1, strings.Join(members, ", ")))
		}
	}
	if spares := list(func(n *cluster.NodeConfig) bool { return n.Share == 0 && n.Follows == 0 }); len(spares) > 0 {
		lines = append(lines, "spares: "+strings.Join(spares, ", "))
	}
	return lines
}
