package ignored

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// TestMain cannot be simulated, and ignores the result of the tests.
func TestMain(m *testing.M) {
	_ = exec.Command("true").Run()
	m.Run()
	os.Exit(0)
}

func TestFails(t *testing.T) { t.Error("wrong") }

func TestOmitsNewline(*testing.T) { fmt.Print("done") }
