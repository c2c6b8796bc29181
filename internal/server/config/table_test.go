package config

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/textfile"
)

// TestEarlierReleaseStillWorks checks that each parameter of d261056 has kept its default, and is
// accepted as a directive and in both forms of a flag.
func TestEarlierReleaseStillWorks(t *testing.T) {
	lines, err := textfile.Read("testdata/d261056.txt")
	if err != nil {
		t.Fatal(err)
	}
	defaults := valuesOf(parse(t))
	for _, line := range lines {
		name, want, _ := strings.Cut(line, " ")
		switch name {
		case "", "#":
			continue
		case "repl-backlog-size": // that release reported Redis's default, and kept this much
			want = fmt.Sprint(16 << 20)
		case "appendfsync": // the earlier defaults of these two could lose acknowledged writes
			want = "always"
		case "min-in-sync":
			want = "auto"
		case "loop":
			want = defaultLoop
		case "maxclients":
			want = fmt.Sprint(min(10_000, MaxOpenClients()))
		}
		if got, ok := defaults[name]; !ok || got != want {
			t.Errorf("the default of %s is %q (listed: %t), want %q", name, got, ok, want)
		}
		value := want
		if name == "replicaof" || name == "slaveof" {
			value = "no one"
		}
		file := servertest.WriteConfig(t, name+" "+quoteWord(value))
		for _, args := range [][]string{{"--" + name, value}, {"--" + strings.ToUpper(name) + "=" + value}, {file}} {
			if got := valuesOf(parse(t, args...))[name]; got != want {
				t.Errorf("%q: %s is %q, want %q", args, name, got, want)
			}
		}
	}
}

// TestFlagsAreInTheTable complements newConfig, which panics if an entry has no field.
func TestFlagsAreInTheTable(t *testing.T) {
	for field := range reflect.TypeFor[Flags]().Fields() {
		if d, ok := settings.Lookup(field.Tag.Get("setting")); !ok || d.Changeable() && d.Name != "bind" {
			t.Errorf("Flags.%s has no startOnly entry in core/store/settings/table.go", field.Name)
		}
	}
}

func TestReplicationDefaultsMatchTheCore(t *testing.T) {
	if got, want := parse(t).Replication(), replication.DefaultOptions(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestHelp(t *testing.T) {
	var short, full strings.Builder
	for arg, out := range map[string]*strings.Builder{"--help": &short, "--help-all": &full} {
		if c, err := Parse([]string{arg}, out); err != nil || !c.HelpPrinted {
			t.Fatalf("%s: %v", arg, err)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if len(line) > 100 {
				t.Errorf("%s: line is over 100 columns: %s", arg, line)
			}
		}
	}
	if lines := strings.Count(short.String(), "\n"); lines > 48 {
		t.Errorf("--help has %d lines, more than two screens:\n%s", lines, &short)
	}
	for _, d := range settings.Definitions() {
		if !strings.Contains(full.String(), "--"+d.Name+" ") || !strings.HasSuffix(d.Help, ".") {
			t.Errorf("--help-all does not describe %s", d.Name)
		}
	}
	defaults := settings.Default()
	for _, p := range defaults.ForeignParameters() {
		f, _ := settings.FindForeign(p.Name)
		hasEffect := f.Instead == ""
		if described := strings.Contains(full.String(), "  --"+f.Name+" "); described != hasEffect {
			t.Errorf("%s has an effect: %t, but --help-all describes it: %t", f.Name, hasEffect, described)
		}
	}
}

var rewrite = flag.Bool("rewrite", false, "regenerate the reference in docs/store/settings.md")

// TestReferenceIsCurrent compares the part of docs/store/settings.md after the marker with the
// tables.
func TestReferenceIsCurrent(t *testing.T) {
	const (
		path    = "../../../docs/store/settings.md"
		command = "go test ./internal/server/config -rewrite"
		marker  = "<!-- The rest of this page is generated: " + command + " -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	introduction, got, found := strings.Cut(string(page), marker)
	switch want := reference(); {
	case !found:
		t.Errorf("%s lacks the line %s", path, marker)
	case got == want:
	case *rewrite:
		if err := os.WriteFile(path, []byte(introduction+marker+want), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s is out of date: run %s", path, command)
	}
}

// modeRows describes the parameters that take effect at a node's first start. The table of Redis's
// parameters lists them as unsupported, because CONFIG SET cannot change them.
const modeRows = "| `cluster-enabled yes\\|no` | | Chooses [the mode](node.md#in-place-of-redis-server) of a new directory, " +
	"unless standalone is set. |\n" +
	"| `databases COUNT` | `16` | Number of databases in standalone mode, up to 1024. Cluster mode has only one. |\n"

func reference() string {
	var b strings.Builder
	code := func(text string) string {
		if text == "" {
			return ""
		}
		return "`" + strings.ReplaceAll(text, "|", `\|`) + "`"
	}
	topic := ""
	for _, d := range settings.Definitions() {
		if d.Topic != topic {
			topic = d.Topic
			fmt.Fprintf(&b, "\n## %s\n\n| Setting | Default | CONFIG SET | Description |\n|---|---|---|---|\n", topic)
		}
		description := strings.ReplaceAll(strings.Join(strings.Fields(d.Help), " "), "*", `\*`)
		for _, alias := range d.Aliases {
			description += " Alias: " + code(alias) + "."
		}
		changeable := fmt.Sprint(toggle(d.Changeable()))
		if d.Shared {
			changeable += ", shared"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", code(d.Name+" "+d.Syntax()), code(defaultOf(&d)), changeable, description)
	}

	fmt.Fprintf(&b, "\n## %s\n\n| Parameter | Default | Description |\n|---|---|---|\n", consultedTopic)
	for _, c := range consulted {
		f, _ := settings.FindForeign(c.name)
		fmt.Fprintf(&b, "| %s | %s | %s |\n", code(c.name+" "+c.syntax), code(f.Value), c.help)
	}
	b.WriteString(modeRows)
	return b.String()
}
