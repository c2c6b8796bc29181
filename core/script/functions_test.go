package script

import "testing"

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
	}
}
