package tools

import (
	"io"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/tools/backup"
	"github.com/ember-cluster/ember/internal/tools/rediscli"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/reshard"
	"github.com/ember-cluster/ember/internal/tools/status"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// The arguments are only parsed, so that a failure sends nothing to the default address.
func TestAddressFlagsOfEveryTool(t *testing.T) {
	const url = "redis://app:hush@remote:7000"
	for _, test := range []struct {
		args []string
		// want is the address, or a part of the error.
		want string
	}{
		{[]string{"-u", ""}, "--url is empty"},
		{[]string{"--url=\r"}, "--url is empty"},
		{[]string{"-h", ""}, "--host is empty"},
		{[]string{"-s", ""}, "--socket is empty"},
		{[]string{"-p", "0"}, "--port is 0"},
		{[]string{"-p", "0", "-s", "path"}, "path"},
		{[]string{"-p", "0", "-u", url}, "remote:7000"},
		{[]string{"-u", "redis://:hush@:"}, "host and port are empty"},
		{[]string{"-u", "redis://:hush@:7000"}, "127.0.0.1:7000"},
		{[]string{"-h", "127.0.0.1", "-u", "redis://:hush@localhost:7000"}, "127.0.0.1:7000"},
		{[]string{"-u", url + "\r"}, "remote:7000"},
		{[]string{"-u", "\ufeff" + url + "/0\r\n"}, "remote:7000"},
		{[]string{"-h", "local", "-u", url}, "--host and the URL"},
		{[]string{"-p", "7001", "-u", url}, "--port and the URL"},
		{[]string{"-s", "path", "-u", url}, "path"},
		{[]string{"-h", "remote", "-p", "7000", "-u", url}, "remote:7000"},
		{[]string{"-p", "7001", "-u", "redis://:hush@remote"}, "remote:7001"},
		{[]string{"-u", url, "-p", "7001"}, "remote:7001"},
		{[]string{"-h", "local", "-a", "own", "-u", url}, "local:7000"},
	} {
		type connecting interface {
			ApplyURL() (int, error)
			Address() string
		}
		for name, tool := range map[string]connecting{
			"cli": &rediscli.Command{}, "status": &status.Command{},
			"rebalance": &reshard.RebalanceCommand{}, "drain node": &reshard.DrainCommand{},
			"backup-cluster target": &backup.TakeCommand{}, "restore-cluster backup": &backup.RestoreCommand{},
		} {
			err := subcommand.NewParser(name, tool, io.Discard, "").ParseArguments(append(strings.Fields(name)[1:], test.args...))
			if err == nil {
				_, err = tool.ApplyURL()
			}
			got := tool.Address()
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, test.want) || strings.Contains(got, "hush") {
				t.Errorf("%s %q: got %q, want %q", name, test.args, got, test.want)
			}
		}
	}
}

func TestAddressArgumentMayOmitOnlyItsHost(t *testing.T) {
	for address, valid := range map[string]bool{"": false, ":7000": true} {
		if _, err := (&remote.Contacts{Addresses: []string{address}}).Given(); (err == nil) != valid {
			t.Errorf("%q: got the error %v", address, err)
		}
		var message strings.Builder
		reshard.Drain([]string{"-s", t.TempDir(), address}, io.Discard, &message)
		if connects := strings.Contains(message.String(), "cannot connect"); connects != valid {
			t.Errorf("drain %q: %s", address, message.String())
		}
	}
}
