package setup

import (
	"os/exec"
	"testing"
)

func TestMain(m *testing.M) {
	exec.Command("true").Run()
	m.Run()
}

func TestNever(t *testing.T) { covered() }
