package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

var clusterSharedSpecs = []*Spec{{
	Name: "cluster|shared", Arity: -2, Flags: Admin | Stale | NoScript,
	Group: "cluster", Since: "7.2.0",
	Summary:    "Lists the settings that all members share, adds some, or returns some to each member's own value.",
	Complexity: "O(N) in the number of shared settings",
	Arguments: []Argument{{Name: "change", Type: Block, Optional: true, Arguments: []Argument{
		{Name: "operation", Type: OneOf, Arguments: []Argument{token("ADD", ""), token("DROP", "")}},
		{Name: "name", Type: StringArgument, Multiple: true},
	}}},
	Run: clusterShared,
}}

func clusterShared(c *Context) {
	shared := c.Server.View().State.Shared()
	if len(c.Args) == 2 {
		c.Reply.Array(len(shared))
		for _, set := range shared {
			c.Reply.BulkString(set.Name)
		}
		return
	}
	if len(c.Args) > 3 && isWord(c.Args[2], "add") {
		addShared(c)
		return
	}
	if len(c.Args) == 3 || !isWord(c.Args[2], "drop") {
		c.fail(errSyntax)
		return
	}
	var names []string
	for _, word := range c.Args[3:] {
		name := settings.CanonicalName(string(word))
		if !slices.ContainsFunc(shared, func(set topology.Setting) bool { return set.Name == name }) {
			c.fail(Error("ERR '" + string(quotable(word, maxQuoted)) + "' is not shared"))
			return
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	c.Server.DropShared(c, names)
}

const (
	errCannotShare  Error = "ERR Sharing needs ignore-shared-settings no, and a node that is not joining a cluster"
	errSharingLevel Error = "ERR Sharing in cluster mode needs format level 9. Upgrade all nodes, and turn cluster-hold-upgrade off"
)

// addShared gives all members this node's values of some names.
func addShared(c *Context) {
	for _, word := range c.Args[3:] {
		if d, _ := settings.Lookup(string(word)); !d.Shared && !isWord(word, "users") {
			c.fail(Error("ERR '" + string(quotable(word, maxQuoted)) + "' cannot be shared"))
			return
		}
	}
	switch {
	case !c.Server.View().State.CanShare():
		c.fail(errSharingLevel)
	case !c.Server.Share(c):
		c.fail(errCannotShare)
	}
}

// shareable returns a command's function that first offers the command to node.Share.
func shareable(run func(*Context)) func(*Context) {
	return func(c *Context) {
		if !c.Server.Share(c) {
			run(c)
		}
	}
}
