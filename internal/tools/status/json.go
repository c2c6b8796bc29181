package status

import (
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/tools/survey"
)

// statusDocument is the output of status --json. Programs read it, so fields are only ever added.
// docs/store/monitoring.md describes them.
type statusDocument struct {
	Time       time.Time         `json:"time"`
	State      string            `json:"state"`
	Shards     []shardDocument   `json:"shards"`
	Migrations []shownMigration  `json:"migrations"`
	Findings   []findingDocument `json:"findings"`
}

type shardDocument struct {
	Slots     string         `json:"slots"`
	SlotCount int            `json:"slot_count"`
	Nodes     []nodeDocument `json:"nodes"`
}

type nodeDocument struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Zone    string `json:"zone"`
	Role    string `json:"role"`
	Voter   bool   `json:"voter"`
	State   string `json:"state"`
	Ready   bool   `json:"ready"`
	// These are nil if they are unknown.
	Lag        *int64 `json:"lag"`
	Keys       *int64 `json:"keys"`
	UsedMemory *int64 `json:"used_memory"`
	MaxMemory  *int64 `json:"maxmemory"`
}

type findingDocument struct {
	Severity string `json:"severity"`
	Node     string `json:"node,omitempty"`
	Text     string `json:"text"`
}

var (
	stateNames    = [...]string{healthy: "healthy", atRisk: "warning", degraded: "degraded", down: "down", unknown: "unknown"}
	severityNames = [...]string{healthy: "note", atRisk: "warning", degraded: "problem", down: "problem", unknown: "problem"}
)

// printJSON prints all that printStatus does, as one line. An empty list is [] and not null.
func printJSON(out io.Writer, c *survey.Cluster, found findings) error {
	d := statusDocument{
		Time: time.Now().UTC().Truncate(time.Second), State: stateNames[found.verdict()],
		Shards: []shardDocument{}, Migrations: append([]shownMigration{}, migrationsOf(c)...), Findings: []findingDocument{},
	}
	for _, shard := range c.Shards {
		entry := shardDocument{Slots: shard[0].Slots.String(), SlotCount: shard[0].Slots.Len()}
		for _, n := range shard {
			entry.Nodes = append(entry.Nodes, nodeDocument{
				ID: n.ID, Address: n.Address, Zone: n.Zone, Role: roleOf(n, shard), Voter: votes(n, c) == "yes",
				State: strings.ToLower(conditionOf(n)), Ready: n.Ready(),
				Lag: numberOrNil(lagOf(n, shard[0])), Keys: numberOrNil(survey.KeysOf(n)),
				UsedMemory: numberOrNil(n.Field("used_memory")), MaxMemory: numberOrNil(n.Field("maxmemory")),
			})
		}
		d.Shards = append(d.Shards, entry)
	}
	for _, f := range found {
		entry := findingDocument{Severity: severityNames[f.severity], Text: f.text}
		if f.node != nil {
			entry.Node = f.node.ID
		}
		d.Findings = append(d.Findings, entry)
	}
	return json.NewEncoder(out).Encode(d)
}

// printFailureAsJSON prints the document of a cluster whose state is unknown.
func printFailureAsJSON(out io.Writer, failure error) error {
	return printJSON(out, &survey.Cluster{}, findings{{severity: unknown, text: failure.Error()}})
}

func numberOrNil(text string) *int64 {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return nil
	}
	return &number
}
