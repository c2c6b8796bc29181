package names

import (
	"fmt"
	"testing"
)

var names = []string{"a b", "a b", "", "x/y", "(1.00s)", "a|b[", "größe", "it's $HOME", "tab\there", "#1"}

func TestPasses(t *testing.T) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) { t.Log(Used()) })
	}
}

func TestFails(t *testing.T) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) { t.Error("wrong") })
	}
	t.Run("passes", func(*testing.T) {})
	t.Run("skips", func(t *testing.T) { t.Skip() })
}

func TestParallel(t *testing.T) {
	for _, name := range names[2:5] {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Log("in", name)
		})
	}
}

func TestFailsAfterAVerdict(t *testing.T) {
	fmt.Print("--- PASS: TestFailsAfterAVerdict (0.00s)\nPASS\nno newline")
	t.Fail()
}

func TestÜber(t *testing.T) {}
