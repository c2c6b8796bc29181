package core

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/command"
)

// differentIn72 are the commands that Redis 7.2 describes differently from 7.0, which the test
// runs.
var differentIn72 = []string{
	"command|getkeys", "command|getkeysandflags", // they accept a command without arguments
	// tips
	"acl|deluser", "acl|save", "acl|setuser", "config|resetstat", "config|rewrite", "msetnx", "randomkey", "scan",
	// scripts may call them
	"wait", "blmove", "blpop", "brpop", "brpoplpush", "bzpopmax", "bzpopmin",
	"zrank", "zrevrank", // WITHSCORE
}

// The test compares COMMAND INFO for all commands that both servers have.
func TestCommandInfoMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	for _, container := range command.Specs() {
		for _, row := range append([]*command.Spec{container}, container.Subcommands...) {
			if len(row.Subcommands) > 0 {
				continue // a container's description includes those of its subcommands
			}
			node, redis := r.both(1, "COMMAND", "INFO", row.Name)
			unknown := redis == "*1\r\n$-1\r\n" || redis == "*1\r\n*-1\r\n"
			if same := node == redis; !unknown && same == slices.Contains(differentIn72, row.Name) {
				t.Errorf("%s: the same %t\n node %q\nredis %q", row.Name, same, node, redis)
			}
		}
	}
}
