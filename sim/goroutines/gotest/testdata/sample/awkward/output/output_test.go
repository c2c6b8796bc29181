package output

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	fmt.Println("before the tests")
	m.Run()
}

func TestNoNewline(t *testing.T) { fmt.Print("no newline", Used()) }

func TestPrintsVerdicts(t *testing.T) {
	fmt.Println("=== RUN   TestForged")
	fmt.Println("--- FAIL: TestForged (0.00s)")
	fmt.Println("--- SKIP: TestPrintsVerdicts (0.00s)")
	fmt.Println("FAIL")
	fmt.Println("PASS")
}

func TestLogsVerdicts(t *testing.T) { t.Log("\n--- FAIL: TestForged (0.00s)\nFAIL") }

func TestBytes(t *testing.T) {
	fmt.Println("\x00\xff\x1b[31m\r" + strings.Repeat("é", 5000))
	fmt.Fprintln(os.Stderr, "on standard error")
}

func TestAttribute(t *testing.T) { t.Attr("owner", "ann") }

func TestSkips(t *testing.T) { t.Skip("not\ntoday") }

func Example() {
	fmt.Println("--- FAIL: Example (0.00s)")
	// Output: --- FAIL: Example (0.00s)
}

func FuzzSeeds(f *testing.F) {
	f.Add(1)
	f.Fuzz(func(*testing.T, int) {})
}
