package realnodetest

import (
	"errors"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/cmd/embernode/internal/cli"
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/logging"
)

func TestHelpAndVersion(t *testing.T) {
	var out, stderr strings.Builder
	if code := cli.Run([]string{"--help"}, &out, &stderr); code != 0 || stderr.Len() > 0 {
		t.Errorf("--help: exit status %d, %s", code, &stderr)
	}
	if !strings.Contains(out.String(), "--port") {
		t.Errorf("--help does not list --port:\n%s", &out)
	}
	for want, args := range map[string][]string{"Common settings": {"help"}, "--replicas": {"help", "dev"}} {
		out.Reset()
		if code := cli.Run(args, &out, &stderr); code != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%v: exit status %d, %s", args, code, &out)
		}
	}
	for _, word := range []string{"--version", "-v", "version"} {
		out.Reset()
		if code := cli.Run([]string{word}, &out, &stderr); code != 0 || !strings.HasPrefix(out.String(), "embernode "+core.Version+" go") {
			t.Errorf("%s: exit status %d, %s", word, code, &out)
		}
	}
}

func TestHelpNamesTheOtherCommands(t *testing.T) {
	_, others, _ := strings.Cut(subcommandOutput(t, "--help"), "ommands, each")
	others, _, _ = strings.Cut(others, "\n\n")
	for _, name := range cli.Subcommands() {
		if !strings.Contains(others, name) {
			t.Errorf("--help does not name %s", name)
		}
	}
}

var errPlanted = errors.New("planted")

func TestFatalErrorIsOneLine(t *testing.T) {
	var b strings.Builder
	logging.PrintFatal(&b, errors.Join(errPlanted, errPlanted))
	expectError(t, b.String(), "planted; planted")
}
