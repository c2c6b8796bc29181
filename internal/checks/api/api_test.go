package main

import (
	"io"
	"os"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// cases are changes to a package. Each case gets its own package in two small modules, so that the
// test runs the go command only a few times.
var cases = []struct {
	name, before, after string
	broken              string // the name that the check must report, or empty
}{
	{"removed", `func F() {}; func G() {}`, `func G() {}`, "F"},
	{"parameter", `func F(int) {}`, `func F(int64) {}`, "F"},
	{"result", `func F() {}`, `func F() error { return nil }`, "F"},
	{"variadic", `func F([]int) {}`, `func F(...int) {}`, "F"},
	{"constant", `const C = 1`, `const C = 2`, "C"},
	{"variable", `var V = 1`, `const V int = 1`, "V"},
	{"newmethod", `type I interface{ A() }`, `type I interface{ A(); B() }`, "I"},
	{"sealing", `type I interface{ A() }`, `type I interface{ A(); b() }`, "I"},
	{"incomparable", `type T struct{}`, `type T struct{ s []int }`, "T"},
	{"receiver", `type T int; func (T) M() {}`, `type T int; func (*T) M() {}`, "T.M"},
	{"constraint", `func F[T any](T) {}`, `func F[T comparable](T) {}`, "F"},
	{"merged", `type A int; type B int`, `type A int; type B = A`, "B"},
	{"split", `type A int; type B = A`, `type A int; type B A`, "B"},
	{"promotedfield",
		`type p struct{ X int }; type T struct{ p }`,
		`type p struct{ X int }; type T struct{ part p }`, "T.X"},
	{"promotedmethod",
		`type p struct{}; func (*p) M() {}; type T struct{ p }`,
		`type p struct{}; func (*p) M() {}; type T struct{ part p }`, "T.M"},
	{"demoted", `type T struct{ X int }`, `type p struct{ X int }; type T struct{ p }`, "T.X"},
	{"unnameable", `type t struct{ X int; N *t }; var V t`, `type t struct{ N *t }; var V t`, "V#1.X"},
	{"implements",
		`type I interface{ m() }; type T int; func (T) m() {}`,
		`type I interface{ m() }; type T int`, "T"},

	{"added", `type T struct{}`, `type T struct{ X int }; func (T) M() {}; func F() {}`, ""},
	{"spelling", `func F[T any](a T, b byte) {}`, `func F[U interface{}](x U, y uint8) {}`, ""},
	{"sealed", `type I interface{ a() }`, `type I interface{ a(); B() }`, ""},
	{"direct", `type p struct{ X int }; type T struct{ p }`, `type T struct{ X int }`, ""},
	{"renamedprivate", `type t struct{ X int }; var V t`, `type u struct{ X int }; var V u`, ""},
	{"renamed",
		`type Old struct{ X int }; func (*Old) M(Old) {}`,
		`type New struct{ X int }; func (*New) M(New) {}; type Old = New`, ""},
	{"generic", `type Old[T any] []T; var V Old[int]`,
		`type New[T any] []T; type Old[T any] = New[T]; var V New[int]`, ""},
	{"user", `import "m/renamed"; func F(renamed.Old) {}`,
		`import "m/renamed"; func F(renamed.New) {}`, ""},
	{"moved", `type T struct{ X int }; func F(T) {}`,
		`import "m/internal/x"; type T = x.U; func F(x.U) {}`, ""},
}

func TestCheck(t *testing.T) {
	before := map[string]string{}
	after := map[string]string{"internal/x": "type U struct{ X int }"}
	for _, c := range cases {
		before[c.name], after[c.name] = c.before, c.after
		before["README.md"] += "`" + c.before + "`\n"
	}
	var record, out strings.Builder
	if err := printRecord(&record, writeModule(t, before)); err != nil {
		t.Fatal(err)
	}
	files := fstest.MapFS{"record/v1.txt": {Data: []byte(record.String())}}
	if err := checkRecord(&out, writeModule(t, after), files); err == nil {
		t.Error("the check passed")
	}
	for _, c := range cases {
		switch report := "\n" + out.String(); {
		case c.broken == "" && strings.Contains(report, "\n"+c.name+"."):
			t.Errorf("%s: a compatible change was reported", c.name)
		case c.broken != "" && !strings.Contains(report, "\n"+c.name+"."+c.broken+": "):
			t.Errorf("%s: %s was not reported", c.name, c.broken)
		}
	}
	if t.Failed() {
		t.Log(out.String())
	}
}

func TestExceptions(t *testing.T) {
	dir := writeModule(t, map[string]string{"a": "func G() {}"})
	files := fstest.MapFS{
		"record/v1.txt":        {Data: []byte("a: package\na.F: func()\na.G: func()\n")},
		"record/v1.exceptions": {Data: []byte("# The reason.\na.F: func()\n")},
	}
	if err := checkRecord(io.Discard, dir, files); err != nil {
		t.Errorf("an excepted fact failed the check: %v", err)
	}
	files["record/v1.exceptions"] = files["record/v1.txt"]
	if err := checkRecord(io.Discard, dir, files); err == nil {
		t.Error("an exception for a fact that holds passed the check")
	}
}

func TestRecordHasOnlyWhatTheManualShows(t *testing.T) {
	var record strings.Builder
	err := printRecord(&record, writeModule(t, map[string]string{
		"README.md":         "Call `a.InPage` with `Options.Shown`. Hidden is only a word here.",
		"examples/x/doc.go": "package x // a.InExample",
		"a/doc.go":          "// Package a has [InComment].\npackage a",
		"a": `import "m/internal/x"; var ErrFull error; type Kind int; const First Kind = 1
			type Event interface{ event() }; type Tick struct{ Kind Kind }; func (Tick) event() {}
			func InPage(x.Options) {}; func InExample(Event) {}; func InComment() {}; func Hidden() {}`,
		"core/doc.go": "// Package core has [Node.Step].\n//\n// It calls [Node.Hidden].\npackage core",
		"core":        "type Node struct{}; func (Node) Step() {}; func (Node) Hidden() {}",
		"internal/x":  "type Options struct{ Shown, Hidden int }",
	}))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"a.InPage", "a.InExample", "a.InComment", "a.ErrFull", "a.Event", "a.Tick.Kind", "a.First", "(x).Options.Shown", "core.Node.Step",
	} {
		if !strings.Contains(record.String(), "\n"+name+": ") {
			t.Errorf("the record lacks %s", name)
		}
	}
	if t.Failed() || strings.Contains(record.String(), "Hidden") {
		t.Errorf("want only the shown names, got:\n%s", &record)
	}
}

// writeModule writes a module. A key of sources is the name of a file, or the directory of a package.
// The manual lists the packages that are not internal.
func writeModule(t *testing.T, sources map[string]string) string {
	longtest.StartsPrograms(t) // its callers load the module with the go command
	files := fstest.MapFS{"go.mod": {Data: []byte("module m\n\ngo 1.26\n")}}
	var table []byte
	for name, source := range sources {
		if path.Ext(name) != "" {
			files[name] = &fstest.MapFile{Data: []byte(source)}
			continue
		}
		files[name+"/a.go"] = &fstest.MapFile{Data: []byte("package " + path.Base(name) + "; " + source)}
		if !strings.HasPrefix(name, "internal/") {
			table = append(table, "| `"+name+"` | a package |\n"...)
		}
	}
	files["docs/library/install.md"] = &fstest.MapFile{Data: table}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}
