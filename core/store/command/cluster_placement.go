package command

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

var clusterPlacementSpecs = []*Spec{{
	Name: "cluster|placement", Arity: -2, Flags: Admin | Stale | NoAsyncLoading,
	Group: "cluster", Since: "7.2.0", Summary: "Shows or sets the counts of shards, replicas and voters that the cluster maintains.",
	Complexity: "O(1)",
	Arguments: []Argument{
		{Name: "shards", Type: StringArgument, Token: "SHARDS", Optional: true},
		{Name: "replicas", Type: StringArgument, Token: "REPLICAS", Optional: true},
		{Name: "voters", Type: StringArgument, Token: "VOTERS", Optional: true},
		{Name: "slots", Type: OneOf, Token: "SLOTS", Optional: true, Arguments: []Argument{token("EVEN", ""), token("MANUAL", "")}},
		{Name: "evict", Type: OneOf, Token: "EVICT", Optional: true, Arguments: []Argument{token("YES", ""), token("NO", "")}},
		{Name: "node-id", Type: StringArgument, Token: "DRAIN", Optional: true},
		{Name: "node-id", Type: StringArgument, Token: "KEEP", Optional: true},
	},
	Run: clusterPlacement,
}}

const (
	errPlacementStandalone Error = "ERR Standalone mode has one shard"
	errPlacementSlots      Error = "ERR SLOTS: argument must be 'even' or 'manual'"
	errPlacementEvict      Error = "ERR EVICT: argument must be 'yes' or 'no'"
	errDrainNeedsCounts    Error = "ERR Only a cluster with counts of shards and replicas drains nodes by itself"
)

// settingPrefix turns a word of CLUSTER PLACEMENT into the name of a cluster-wide setting.
const settingPrefix = "cluster-"

func clusterPlacement(c *Context) {
	state := c.Server.View().State
	policy := state.Policy()
	current := policy.Settings()
	if len(c.Args) == 2 {
		// The options appear only while they are in use.
		if state.ManualSlots() {
			current = append(current, topology.Setting{Name: "slots", Value: "manual"})
		}
		if state.EvictionAllowed() {
			current = append(current, topology.Setting{Name: "evict", Value: "yes"})
		}
		c.Reply.Map(len(current))
		for _, set := range current {
			c.Reply.BulkString(strings.TrimPrefix(set.Name, settingPrefix))
			c.Reply.BulkString(set.Value)
		}
		return
	}
	// Only the named counts are proposed, so that a concurrent change of another one is kept.
	var batch topology.Batch
	counts, drains := 0, false
	for pair := range slices.Chunk(c.Args[2:], 2) {
		if len(pair) < 2 || len(batch.Commands) == topology.MaxBatch {
			c.fail(errSyntax)
			return
		}
		if drain := isWord(pair[0], "drain"); drain || isWord(pair[0], "keep") {
			node, _, known := c.namedNode(pair[1])
			if !known {
				return
			}
			drains = drains || drain
			batch.Commands = append(batch.Commands, topology.SetDraining(node.ID, drain))
			continue
		}
		if isWord(pair[0], "slots") {
			manual := isWord(pair[1], "manual")
			if !manual && !isWord(pair[1], "even") {
				c.fail(errPlacementSlots)
				return
			}
			batch.Commands = append(batch.Commands, topology.SetManualSlots(manual))
			continue
		}
		if isWord(pair[0], "evict") {
			allowed := isWord(pair[1], "yes")
			if !allowed && !isWord(pair[1], "no") {
				c.fail(errPlacementEvict)
				return
			}
			batch.Commands = append(batch.Commands, topology.AllowEviction(allowed))
			continue
		}
		counts++
		i := slices.IndexFunc(current, func(set topology.Setting) bool { return isWord(pair[0], strings.TrimPrefix(set.Name, settingPrefix)) })
		if i < 0 || counts > len(current) {
			c.fail(errSyntax)
			return
		}
		if err := policy.Set(current[i].Name, string(pair[1])); err != nil {
			c.fail(Error("ERR " + strings.ToUpper(string(pair[0])) + ": " + err.Error()))
			return
		}
		batch.Commands = append(batch.Commands, topology.SetSetting(policy.Settings()[i]))
	}
	placesNodes := policy.Members > 0 && (policy.Shards > 0 || c.standalone())
	switch err := policy.Check(); {
	case err != nil:
		c.fail(Error("ERR " + err.Error()))
	case state.Databases() > 0 && policy.Shards > 1:
		c.fail(errPlacementStandalone)
	case drains && !placesNodes:
		c.fail(errDrainNeedsCounts)
	default:
		c.Propose(batch)
	}
}
