package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ScriptFormat is the version of the text format of Scripts. [ParseScript] rejects other versions.
const ScriptFormat = 1

// A Script is everything that determines a run: the program, its configuration, the faults and the
// inputs. All remaining randomness derives from the seed, so a Script produces the same run, bit
// for bit, on any machine. Its text form, a saved run, is meant to be read and edited:
//
//	# Notes, if any.
//	format 1
//	program ember
//	version 0.1.0
//	scenario swarm
//	seed 42
//
//	set network latency=200µs loss=0
//	host node-1 share=1
//	host client-1 depth=2
//
//	1.5s partition hosts=node-1 for=2s
//	2s input client-1 SET key value
//
// The program defines the meaning of the set and host lines.
type Script struct {
	Note     string // comment at the top of the file
	Program  string // name of the simulated program
	Version  string // version of the program that saved the run
	Scenario string // name of the scenario that drew the run
	Seed     uint64
	Settings []Setting // global settings, the "set" lines
	Hosts    []Setting // per-host settings, the "host" lines
	Plan     Plan
}

// A Setting is a named group of values, written as one line of a Script.
type Setting struct {
	Name   string
	Values []Value
}

// A Value is one key=text pair of a [Setting]. Text must not contain white space.
type Value struct {
	Key, Text string
}

// Clone returns a copy of the Script whose settings, faults and inputs can be changed
// independently. The slices inside each Fault and Input are still shared.
func (s *Script) Clone() Script {
	c := *s
	c.Settings, c.Hosts = cloneSettings(s.Settings), cloneSettings(s.Hosts)
	c.Plan = Plan{Faults: slices.Clone(s.Plan.Faults), Inputs: slices.Clone(s.Plan.Inputs)}
	return c
}

func cloneSettings(settings []Setting) []Setting {
	clone := slices.Clone(settings)
	for i := range clone {
		clone[i].Values = slices.Clone(clone[i].Values)
	}
	return clone
}

// String returns the Script in the format that [ParseScript] reads.
func (s *Script) String() string {
	var text strings.Builder
	for line := range strings.Lines(s.Note) {
		text.WriteString(strings.TrimRight("# "+strings.TrimRight(line, "\n"), " ") + "\n")
	}
	fmt.Fprintf(&text, "format %d\nprogram %s\nversion %s\nscenario %s\nseed %d\n\n",
		ScriptFormat, s.Program, s.Version, s.Scenario, s.Seed)
	for _, setting := range s.Settings {
		text.WriteString("set " + setting.String() + "\n")
	}
	for _, host := range s.Hosts {
		text.WriteString("host " + host.String() + "\n")
	}
	text.WriteString("\n" + s.Plan.String())
	return text.String()
}

// String returns the setting as it is written in a Script.
func (s *Setting) String() string {
	line := s.Name
	for _, value := range s.Values {
		line += " " + value.Key + "=" + value.Text
	}
	return line
}

// ParseScript parses the format of [Script.String]. It skips empty lines and lines that start with
// #. The comment at the top becomes the Note.
func ParseScript(text string) (Script, error) {
	p := scriptParser{missing: []string{"format", "program", "version", "scenario", "seed"}}
	header := true
	for number, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if comment, ok := strings.CutPrefix(line, "#"); ok {
			if header {
				p.script.Note += strings.TrimPrefix(comment, " ") + "\n"
			}
			continue
		}
		if line == "" {
			continue
		}
		header = false
		if err := p.line(line); err != nil {
			return Script{}, fmt.Errorf("sim: script, line %d: %w", number+1, err)
		}
	}
	if len(p.missing) > 0 {
		return Script{}, fmt.Errorf("sim: script: missing line %q", p.missing[0])
	}
	return p.script, nil
}

// scriptParser holds a partly parsed Script.
type scriptParser struct {
	script  Script
	missing []string // header lines still expected, in order
}

func (p *scriptParser) line(line string) error {
	word, rest := cutWord(line)
	switch {
	case len(p.missing) > 0:
		if word != p.missing[0] {
			return fmt.Errorf("expected the line %q, found %q", p.missing[0], line)
		}
		p.missing = p.missing[1:]
		return p.header(word, strings.TrimSpace(rest))
	case word == "set":
		return addSetting(&p.script.Settings, rest)
	case word == "host":
		return addSetting(&p.script.Hosts, rest)
	}
	return p.script.Plan.add(line)
}

// header parses one of the header lines.
func (p *scriptParser) header(word, text string) (err error) {
	switch word {
	case "format":
		if text != strconv.Itoa(ScriptFormat) {
			err = fmt.Errorf("unsupported format %s, want %d", text, ScriptFormat)
		}
	case "program":
		p.script.Program = text
	case "version":
		p.script.Version = text
	case "scenario":
		p.script.Scenario = text
	case "seed":
		p.script.Seed, err = strconv.ParseUint(text, 10, 64)
	}
	return err
}

// addSetting parses "name key=text key=text" and appends it to settings.
func addSetting(settings *[]Setting, text string) error {
	words := strings.Fields(text)
	if len(words) == 0 || !validName(words[0]) {
		return fmt.Errorf("a name must come first, not %q", text)
	}
	setting := Setting{Name: words[0]}
	if slices.ContainsFunc(*settings, func(other Setting) bool { return other.Name == setting.Name }) {
		return fmt.Errorf("duplicate %s", setting.Name)
	}
	for _, word := range words[1:] {
		key, value, ok := strings.Cut(word, "=")
		if !ok || key == "" {
			return fmt.Errorf("%q is not key=value", word)
		}
		if slices.ContainsFunc(setting.Values, func(other Value) bool { return other.Key == key }) {
			return fmt.Errorf("duplicate %s", key)
		}
		setting.Values = append(setting.Values, Value{Key: key, Text: value})
	}
	*settings = append(*settings, setting)
	return nil
}
