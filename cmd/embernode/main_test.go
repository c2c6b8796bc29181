package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/logging"
)

func TestHelpAndVersion(t *testing.T) {
	var out, complaint strings.Builder
	if code := run([]string{"--help"}, &out, &complaint); code != 0 || complaint.Len() > 0 {
		t.Errorf("--help: exit status %d, %s", code, &complaint)
	}
	if !strings.Contains(out.String(), "--port") {
		t.Errorf("--help does not list --port:\n%s", &out)
	}
	for _, word := range []string{"--version", "-v", "version"} {
		out.Reset()
		if code := run([]string{word}, &out, &complaint); code != 0 || !strings.HasPrefix(out.String(), "embernode "+core.Version+" go") {
			t.Errorf("%s: exit status %d, %s", word, code, &out)
		}
	}
}

func TestHelpNamesTheOtherCommands(t *testing.T) {
	_, others, _ := strings.Cut(subcommandSays(t, "--help"), "ommands, each")
	others, _, _ = strings.Cut(others, "\n\n")
	for name := range subcommands {
		if !strings.Contains(others, name) {
			t.Errorf("--help does not name %s", name)
		}
	}
}

var errPlanted = errors.New("planted")

func TestComplaintIsOneLine(t *testing.T) {
	var b strings.Builder
	logging.PrintFatal(&b, errors.Join(errPlanted, errPlanted))
	oneLine(t, b.String(), "planted; planted")
}
