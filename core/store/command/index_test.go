package command

import (
	"strings"
	"testing"
)

// Every command is found in any letter case, and nothing else is.
func TestLookup(t *testing.T) {
	for _, spec := range Specs() {
		for _, name := range []string{spec.Name, strings.ToUpper(spec.Name), strings.ToUpper(spec.Name[:1]) + spec.Name[1:]} {
			if Lookup([]byte(name)) != spec {
				t.Errorf("%s is not found", name)
			}
		}
		for _, name := range []string{spec.Name + "x", spec.Name[:len(spec.Name)-1] + "\x00", " " + spec.Name} {
			if found := Lookup([]byte(name)); found != nil && found.Name != name {
				t.Errorf("%q resolves to %s", name, found.Name)
			}
		}
	}
	for _, name := range []string{"", "no", strings.Repeat("get", 1000), "GE\x14"} {
		if found := Lookup([]byte(name)); found != nil {
			t.Errorf("%.10q resolves to %s", name, found.Name)
		}
	}
}

func BenchmarkLookup(b *testing.B) {
	names := [][]byte{[]byte("GET"), []byte("set"), []byte("INCR"), []byte("EXPIRE"), []byte("SUBSCRIBE")}
	for i := range b.N {
		if Lookup(names[i%len(names)]) == nil {
			b.Fatal("not found")
		}
	}
}
