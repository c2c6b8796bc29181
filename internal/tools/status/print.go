package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// screenNodes is the size of the largest cluster that status lists in full.
const screenNodes = 30

var verdictWords = [...]string{healthy: "is healthy", atRisk: "serves, with warnings", degraded: "is degraded", down: "does not serve all slots"}

// printStatus prints the summary, the nodes, the migrations and the findings.
func printStatus(out io.Writer, c *survey.Cluster, found findings, all bool) error {
	var text strings.Builder
	shards, ready := 0, 0
	for _, n := range c.Nodes {
		if !n.Slots.Empty() {
			shards++
		}
		if n.Ready() {
			ready++
		}
	}
	fmt.Fprintf(&text, "The cluster %s. Shards: %d. Nodes: %d of %d ready. Voters: %s.\n\n",
		verdictWords[found.verdict()], shards, ready, len(c.Nodes), c.Source.Field("cluster_voters"))
	printNodes(&text, c, found, all || len(c.Nodes) <= screenNodes)
	var migrations, problems, warnings, notes []string
	for _, m := range migrationsOf(c) {
		migrations = append(migrations, m.String())
	}
	printList(&text, "Migrations", migrations)
	for _, f := range found {
		switch f.severity {
		case healthy:
			notes = append(notes, f.text)
		case atRisk:
			warnings = append(warnings, f.text)
		default:
			problems = append(problems, f.text)
		}
	}
	printList(&text, "Problems", problems)
	printList(&text, "Warnings", warnings)
	printList(&text, "Notes", notes)
	_, err := io.WriteString(out, strings.Map(printableRune, text.String()))
	return err
}

// printableRune keeps text from a node from controlling the terminal.
func printableRune(r rune) rune {
	if r != '\n' && !unicode.IsPrint(r) {
		return '?'
	}
	return r
}

func printList(text *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(text, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

func printNodes(text *strings.Builder, c *survey.Cluster, found findings, all bool) {
	table := tabwriter.NewWriter(text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "slots\tnode\tid\tzone\trole\tvoter\tstate\tlag\tkeys\tmemory")
	hidden := 0
	for _, shard := range c.Shards {
		if !all && !slices.ContainsFunc(found, func(f finding) bool { return slices.Contains(shard, f.node) }) {
			hidden++
			continue
		}
		owned := strconv.Itoa(shard[0].Slots.Len())
		for _, n := range shard {
			fmt.Fprintf(table, "%s\t%s\t%.8s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
				owned, n, n.ID, cmp.Or(n.Zone, "-"), roleOf(n, shard), votes(n, c), conditionOf(n),
				lagOf(n, shard[0]), survey.KeysOf(n), memoryOf(n))
			owned = ""
		}
	}
	_ = table.Flush() // a strings.Builder does not fail
	if hidden > 0 {
		fmt.Fprintf(text, "Shards without a problem: %d. --all lists them.\n", hidden)
	}
}

func roleOf(n *survey.Node, shard []*survey.Node) string {
	switch {
	case n.Primary != "":
		return "replica"
	case len(shard) == 1 && n.Slots.Empty():
		return "spare"
	}
	return "primary"
}

func votes(n *survey.Node, c *survey.Cluster) string {
	if n.Number("cluster_voter") == 1 || n.Err != nil && strings.Contains(c.Source.Field("cluster_placement_voter_ids"), n.ID) {
		return "yes"
	}
	return "-"
}

func conditionOf(n *survey.Node) string {
	switch {
	case n.Failed:
		return "FAILED"
	case n.Err != nil:
		return "UNREACHABLE"
	case n.Number("loading") == 1:
		return "LOADING"
	case n.Number("master_sync_in_progress") == 1:
		return "SYNCING"
	case !n.Ready():
		return "NOT READY"
	case n.Primary != "":
		return "in sync"
	}
	return "ready"
}

// lagOf returns how many changes a replica has not acknowledged. It takes both offsets from the
// primary, so that they are of the same moment.
func lagOf(n, primary *survey.Node) string {
	for i := range primary.Number("connected_slaves") {
		replica := primary.Field("slave" + strconv.FormatInt(i, 10))
		if replica == "" {
			break
		}
		if n != primary && strings.HasPrefix(replica, "ip="+n.Host+",port="+n.Field("tcp_port")+",state=online") {
			return strconv.FormatInt(primary.Number("master_repl_offset")-survey.Part(replica, "offset"), 10)
		}
	}
	return "-"
}

func memoryOf(n *survey.Node) string {
	used, limit := n.Number("used_memory"), n.Number("maxmemory")
	switch {
	case n.Err != nil:
		return "-"
	case limit == 0:
		return command.HumanBytes(used)
	}
	return command.HumanBytes(used) + " of " + command.HumanBytes(limit)
}

// shownMigration is a running migration, in the text and in the JSON of status.
type shownMigration struct {
	Slots    string `json:"slots"`
	From     string `json:"from"`
	To       string `json:"to"`
	Progress string `json:"progress"`
}

const keyByKey = "key by key"

func (m shownMigration) String() string {
	noun := "Slots"
	if m.Progress == keyByKey {
		noun = "Slot"
	}
	return fmt.Sprintf("%s %s from %s to %s: %s.", noun, m.Slots, m.From, m.To, m.Progress)
}

// migrationsOf describes the running migrations, as their sources see them.
func migrationsOf(c *survey.Cluster) (running []shownMigration) {
	name := func(id string) string {
		if i := slices.IndexFunc(c.Nodes, func(n *survey.Node) bool { return n.ID == id }); i >= 0 {
			return c.Nodes[i].Address
		}
		return id
	}
	for _, shard := range c.Shards {
		from := shard[0]
		for _, e := range from.Exports {
			running = append(running, shownMigration{e.Slots, from.Address, name(e.Target), cmp.Or(e.Message, e.State)})
		}
		for word := range strings.FieldsSeq(from.Nodes) {
			if slot, target, ok := strings.Cut(strings.Trim(word, "[]"), "->-"); ok {
				running = append(running, shownMigration{slot, from.Address, name(target), keyByKey})
			}
		}
	}
	return running
}
