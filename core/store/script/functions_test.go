package script

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/internal/library"
)

// A Restore that fails leaves the libraries and their functions as they were.
func TestFailedRestoreChangesNothing(t *testing.T) {
	code := func(library, function string) string {
		return "#!lua name=" + library + "\nredis.register_function('" + function + "', function() end)"
	}
	for _, flush := range []bool{false, true} {
		f := NewFunctions(&echoHost{}, "7.0.0", 1)
		for _, name := range []string{"b", "c", "d"} {
			if _, err := f.Load(code(name, "F"+name), false); err != nil {
				t.Fatal(err)
			}
		}
		if f.Restore([]string{code("a", "fa"), code("b", "new"), code("e", "NEW")}, flush, true) == nil {
			t.Fatal("two libraries have the same function")
		}
		names := ""
		for _, library := range f.Libraries() {
			names += library.Name
		}
		if names != "bcd" || f.Function("fa") != nil || f.Function("new") != nil || f.Function("fB") == nil {
			t.Errorf("flush %t: the libraries are %q, or the functions have changed", flush, names)
		}
		f.Delete("c")
		if functions, bytes := f.Sizes(); functions != 2 || bytes != 2*len(code("b", "Fb")) {
			t.Errorf("flush %t: %d functions and %d bytes are left", flush, functions, bytes)
		}
	}
}

// The results are those of Redis 8.8, except for the unbalanced quote, which stored libraries may
// have.
func TestLibraryHeaders(t *testing.T) {
	for header, want := range map[string]string{
		"LUA\tNAME=a\r":     "a",
		`lua name='a'`:      "a",
		`lua "name=\x61"`:   "a",
		`"lua" name=a"b"`:   "ab",
		`lua name="a`:       "a",
		`lua name='a`:       "ERR Invalid library metadata",
		"lua name=a\x00":    "ERR Invalid library metadata",
		" lua name=a":       "ERR Invalid metadata value given: lua",
		"lua\vname=a":       "ERR Library name was not given",
		`lua name="a b"`:    errNameFormat,
		"lua name=a NAME=b": "ERR Invalid metadata value, name argument was given multiple times",
		"js name=a":         "ERR Engine 'js' not found",
	} {
		code := "#!" + header + "\n"
		got, err := parseLibrary(code)
		if err != nil {
			got = err.Error()
		} else if stored := library.Name(code); stored != got {
			t.Errorf("%q is loaded as %q, but stored as %q", header, got, stored)
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}
