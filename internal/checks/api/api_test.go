package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"slices"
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
	}
	var record, out strings.Builder
	if err := printRecord(&record, writeModule(t, before)); err != nil {
		t.Fatal(err)
	}
	files := fstest.MapFS{"record/v1.txt": {Data: []byte(record.String())}}
	if err := checkRecords(&out, loadModule(t, after), files); err == nil {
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
	m := loadModule(t, map[string]string{"a": "func G() {}"})
	files := fstest.MapFS{
		"record/v1.txt":        {Data: []byte("a.F: func()\na.G: func()\n")},
		"record/v1.exceptions": {Data: []byte("# The reason.\na.F: func()\n")},
	}
	if err := checkRecords(io.Discard, m, files); err != nil {
		t.Errorf("an excepted fact failed the check: %v", err)
	}
	files["record/v1.exceptions"] = files["record/v1.txt"]
	if err := checkRecords(io.Discard, m, files); err == nil {
		t.Error("an exception for a fact that holds passed the check")
	}
}

func TestAdditionsMustBeAcceptedByName(t *testing.T) {
	var record strings.Builder
	before := map[string]string{"a": "type Old struct{ X int }", "supported": "", "core": ""}
	if err := printRecord(&record, writeModule(t, before)); err != nil {
		t.Fatal(err)
	}
	m := loadModule(t, map[string]string{
		"a":            "type New struct{ X, Y int }; type Old = New; func F() {}; func f() {}",
		"supported":    "func F() {}",
		"core":         "func F() {}",
		"empty":        "",
		"a/internal/b": "func F() {}",
	})
	added := []string{"a.F", "a.New", "a.Old.Y", "core.F", "empty"}
	check := func(accepted ...string) (string, error) {
		var out strings.Builder
		err := checkAdditions(&out, m, fstest.MapFS{
			"record/v1.txt":      {Data: []byte(record.String())},
			"record/v1.accepted": {Data: []byte("# The reason.\n" + strings.Join(accepted, "\n"))},
		})
		return out.String(), err
	}
	if out, err := check(added...); err != nil {
		t.Errorf("with all additions accepted: %v\n%s", err, out)
	}
	for i, name := range added {
		out, err := check(slices.Delete(slices.Clone(added), i, i+1)...)
		if err == nil || strings.Count(out, "not accepted") != 1 || !strings.Contains(out, name+"\tnot accepted") {
			t.Errorf("without %s accepted: %v\n%s", name, err, out)
		}
	}
	if _, err := check(append(added, "a.Removed")...); err == nil {
		t.Error("an accepted name that does not exist passed the check")
	}
	if err := checkAdditions(io.Discard, m, fstest.MapFS{"record/v1.txt": {Data: []byte(record.String())}}); err == nil {
		t.Error("the check passed without a file of accepted names")
	}
}

// A reduced record still notices the loss of what only it has, and follows a renamed type.
func TestReducedRecord(t *testing.T) {
	facts := func(source string) []fact { return describe(loadModule(t, map[string]string{"a": source}), nil).facts }
	older := reduce(facts("type T struct{ X int }; func Old(T) {}; func Both() {}"), facts("type T struct{ X int }; func Both() {}"))
	if got := fmt.Sprint(older); got != "[a.Old: func(a.T) a.T: type struct]" {
		t.Errorf("the reduced record is %s", got)
	}
	const renamed = "type U struct{ X int }; type T = U; func Both() {}"
	if problems := check(loadModule(t, map[string]string{"a": renamed + "; func Old(U) {}"}), older, nil); problems != nil {
		t.Errorf("after a renaming: %q", problems)
	}
	if problems := check(loadModule(t, map[string]string{"a": renamed}), older, nil); len(problems) != 1 {
		t.Errorf("after a removal: %q", problems)
	}
}

func loadModule(t *testing.T, sources map[string]string) *module {
	t.Helper()
	m, err := load(writeModule(t, sources))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// writeModule writes a module with one package for each directory in sources. The documentation of
// "supported" and "core" says that they are supported.
func writeModule(t *testing.T, sources map[string]string) string {
	longtest.StartsPrograms(t) // its callers load the module with the go command
	files := fstest.MapFS{"go.mod": {Data: []byte("module m\n\ngo 1.26\n")}}
	for dir, source := range sources {
		doc := ""
		if dir == "supported" || dir == "core" {
			doc = "// It is part of Ember's\n// supported API.\n"
		}
		files[dir+"/a.go"] = &fstest.MapFile{Data: []byte(doc + "package " + path.Base(dir) + "; " + source)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}
