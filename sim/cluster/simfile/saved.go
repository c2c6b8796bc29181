package simfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// adopt makes the file a saved run. If that does not say when its faults end, they end after its
// last line. If it does, a warning names the lines that come later.
func (f *File) adopt(script sim.Script, lines []line) error {
	f.saved = &script
	f.Name, f.Summary, f.Seed, f.Version = script.Scenario, "replay of "+f.path, &script.Seed, script.Version
	for _, l := range lines {
		if l.words[0] == "set" || l.words[0] == "host" {
			f.origins[l.words[0]+" "+l.words[1]] = l.number
		} else if in, err := sim.ParseInput(l.text); err == nil {
			f.origins[in.String()] = l.number
		}
	}
	config, plan, err := cluster.FromScript(script)
	if err != nil {
		return err
	}
	if _, err := cluster.NewScript(f.Name, config, plan); err != nil {
		return err
	}
	if err := f.each(lines, (*line).isTimed, func(l *line) error { return checkHosts(l, &config) }); err != nil {
		return err
	}
	var late []int
	var last time.Duration
	for _, l := range lines {
		if at, err := time.ParseDuration(l.words[0]); err == nil && at >= config.Chaos {
			late = append(late, l.number)
			last = max(last, at)
		}
	}
	switch {
	case len(late) == 0:
	case hasChaos(script.Settings):
		f.warn(late[0], "this line and %d more may be left out, because they come after %v, which is the value of \"set run chaos\"",
			len(late)-1, config.Chaos)
	default:
		config.Chaos = min(last, maxNodeTime) + aftermath
		chaos := sim.Setting{Name: "run", Values: []sim.Value{{Key: "chaos", Text: config.Chaos.String()}}}
		script.Settings = override(script.Settings, []sim.Setting{chaos})
	}
	f.line = f.origins["set run"]
	return checkNodeTime(&config)
}

// checkHosts returns an error if a line names a node or a client that the run does not have.
func checkHosts(l *line, config *cluster.Config) error {
	names := l.words[2:3] // of an input
	if l.words[1] != "input" {
		fault, _ := sim.ParseFault(l.text) // ParseScript has accepted it
		names = slices.Concat(fault.Hosts, fault.Peers)
	}
	for _, name := range names {
		kind, digits, _ := strings.Cut(name, "-")
		number, _ := strconv.Atoi(digits)
		isNode := slices.ContainsFunc(config.Nodes, func(n cluster.NodeConfig) bool { return n.Number == number })
		isClient := slices.ContainsFunc(config.Clients, func(c cluster.ClientConfig) bool { return c.Number == number })
		if (kind == "node" && !isNode) || (kind == "client" && !isClient) {
			return fmt.Errorf("there is no host %q", name)
		}
	}
	return nil
}

// hasChaos reports whether the settings say when the faults end.
func hasChaos(settings []sim.Setting) bool {
	return slices.ContainsFunc(settings, func(s sim.Setting) bool {
		return s.Name == "run" && strings.Contains(s.String(), " chaos=")
	})
}
