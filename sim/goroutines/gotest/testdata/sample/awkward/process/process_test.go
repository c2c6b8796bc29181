package process

import (
	"os/exec"
	"testing"
)

func TestMain(m *testing.M) {
	exec.Command("true").Run()
	m.Run()
}

func TestPasses(*testing.T) {}

func TestFails(t *testing.T) { t.Error("wrong") }
