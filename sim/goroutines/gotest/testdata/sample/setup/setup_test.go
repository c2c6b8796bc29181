package setup

import (
	"os"
	"os/exec"
	"testing"
)

func TestMain(m *testing.M) {
	exec.Command(os.Args[0]).Run()
	m.Run()
}

func TestNever(t *testing.T) {}
