package simfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// The tests in this file hold a report to what a user means by it. They use only what the clients
// have sent and received, and share no code with the measures.

const (
	// The clients of a random file send requests until loadEnds. They give up soon, so that their
	// history shows each outage to within slack.
	loadEnds = 14 * time.Second
	slack    = 400 * time.Millisecond
	// A random file may migrate the first movedSlots slots.
	movedSlots = 50
)

// A question is a random file.
type question struct {
	shards int
	head   string
	events []string
}

func (q question) text() string { return q.head + "\n" + strings.Join(q.events, "\n") }

// drawQuestion returns a file with two events. The numbers from 0 take each first event in turn.
func drawQuestion(number int) question {
	source := random.New(uint64(number))
	pick := func(choices ...string) string { return choices[source.IntN(len(choices))] }
	q := question{shards: 1 + source.IntN(2)}
	q.head = fmt.Sprintf("nodes %d shards=%d zones=a,b,c cluster-require-full-coverage=%s %s\n", 3*q.shards, q.shards, pick("yes", "no"),
		pick("", "cluster-shards=auto cluster-replicas=2", "min-in-sync=2", "replication-ack=async", "appendfsync=always", "appendonly=no"))
	q.head += fmt.Sprintf("clients 2 rate=%d/s writes=80%% keys=100000 value=8B timeout=150ms retry=%s backoff=20ms %s\nduration %v",
		80*q.shards, pick("0x", "2x", "200ms"), pick("", "zones=a,b"), loadEnds)
	events := []string{
		"wipe shard-1 for=1s", "partition primary peers=clients for=3s", "crash shard-1 for=1s", "kill primary for=3s",
		"partition client-1 for=2s", "command primary CONFIG SET min-replicas-to-write 3", "kill replica for=3s",
		fmt.Sprintf("migrate slots=0-%d to=primary-%d", movedSlots-1, q.shards), "command replica CLUSTER FAILOVER",
		"partition zone=a for=3s", "pause any for=2s", "wipe replica for=1s", "shutdown primary", "partition clients for=1s",
	}
	q.events = []string{"6s..7s " + events[number%len(events)], "7s..9s " + pick(events...)}
	return q
}

// A request is what an application has asked its client for, however often that has sent it.
type request struct {
	client     int
	key, value string // the value is empty for a read
	call, end  time.Duration
	answered   bool
	by         string // the node that has answered
	redirects  int
}

// requestsOf returns the requests of a run, and the value that each final read has found.
func requestsOf(r *cluster.Result) (requests []*request, final map[string]string) {
	final = map[string]string{}
	writes := map[string]*request{}
	for _, op := range r.History.Operations {
		isWrite := op.Args[0] == "SET"
		if !isWrite && op.Call >= loadEnds {
			final[op.Args[1]] = op.Reply.Text
			continue
		}
		q := &request{client: op.Client, key: op.Args[1], call: op.Call}
		if isWrite {
			q.value = op.Args[2]
			q = cmp.Or(writes[q.key+" "+q.value], q)
			writes[q.key+" "+q.value] = q
		}
		if q.end == 0 {
			requests = append(requests, q)
		}
		q.end, q.answered = op.Return, op.Outcome == cluster.Answered
		for _, attempt := range op.Attempts {
			q.by = attempt.To().String()
			if strings.HasPrefix(attempt.Refusal, "MOVED") || strings.HasPrefix(attempt.Refusal, "ASK") {
				q.redirects++
			}
		}
	}
	return requests, final
}

// conditions are expectations that must hold.
type conditions []string

func (c *conditions) times(measure string, least, most time.Duration) {
	*c = append(*c, fmt.Sprintf("%s>=%v", measure, max(least, 0)), fmt.Sprintf("%s<=%v", measure, most))
}

// counts bounds a measure as a count and, unless total is 0, as a share of total.
func (c *conditions) counts(measure string, least, most, total int) {
	*c = append(*c, fmt.Sprintf("%s>=%d", measure, least), fmt.Sprintf("%s<=%d", measure, most))
	if total > 0 && most < total {
		percent := func(ppm int) string { return fmt.Sprintf("%d.%04d%%", ppm/10_000, ppm%10_000) }
		*c = append(*c, measure+">="+percent(least*random.Million/total), measure+"<="+percent(most*random.Million/total+1))
	}
}

func (c *conditions) addRequests(requests []*request, sent int) {
	var answered, all []time.Duration
	redirects := 0
	for _, q := range requests {
		redirects += q.redirects
		all = append(all, q.end-q.call)
		if q.answered {
			answered = append(answered, q.end-q.call)
		}
	}
	c.counts("requests", sent, sent, 0)
	c.counts("failed", sent-len(answered), sent-len(answered), sent)
	c.counts("redirects", redirects, redirects, sent)
	slices.Sort(answered)
	slices.Sort(all)
	for _, p := range []struct {
		measure string
		percent int
	}{{"median", 50}, {"p99", 99}, {"slowest", 100}} {
		rank := func(sorted []time.Duration) time.Duration { return sorted[(len(sorted)*p.percent-1)/100] }
		c.times(p.measure, rank(answered), max(rank(answered), rank(all)))
	}
}

// addLosses counts a write as lost if its key has another value at the end, or if all disks of its
// shard were wiped. It leaves open the writes that another may have replaced, or that nobody has read.
func (c *conditions) addLosses(q question, requests []*request, final map[string]string) {
	writers := map[string]int{}
	for _, w := range requests {
		if w.value != "" {
			writers[w.key]++
		}
	}
	var acknowledged, lost, open int
	for _, w := range requests {
		if w.value == "" || !w.answered {
			continue
		}
		acknowledged++
		found, isRead := final[w.key]
		erased := strings.Contains(q.text(), "wipe shard-1") && q.shardOf(w.key) == 0
		switch {
		case isRead && found == w.value:
		case writers[w.key] == 1 && (isRead || erased):
			lost++
		case isRead || q.shardOf(w.key) <= 0 || strings.Contains(q.text(), "zone="):
			open++
		}
	}
	c.counts("lost", lost, lost+open, acknowledged)
}

// shardOf returns the index of a key's shard, or -1 if it may migrate.
func (q question) shardOf(key string) int {
	slot := int(slots.Of([]byte(key)))
	if slot < movedSlots {
		return -1
	}
	return slot * q.shards / slots.Count
}

// silences returns the times between the acknowledgements of the writes that match, if they are
// longer than least. It also counts how often the acknowledging node has changed.
func silences(requests []*request, least time.Duration, matches func(*request) bool) (gaps []time.Duration, changes int) {
	writes := slices.DeleteFunc(slices.Clone(requests), func(w *request) bool { return w.value == "" || !w.answered || !matches(w) })
	slices.SortFunc(writes, func(a, b *request) int { return cmp.Compare(a.end, b.end) })
	last := &request{end: warmUp}
	for _, w := range append(writes, &request{end: loadEnds}) {
		if gap := w.end - last.end; gap > least {
			gaps = append(gaps, gap)
		}
		if w.by != last.by && w.by != "" && last.by != "" {
			changes++
		}
		last = w
	}
	return gaps, changes
}

func (c *conditions) addOutages(q question, requests []*request, ends bool) {
	var longest, ofClient, leastSum, mostSum time.Duration
	failovers := 0
	for shard := range q.shards {
		gaps, changes := silences(requests, 100*time.Millisecond, func(w *request) bool { return q.shardOf(w.key) == shard })
		failovers += changes
		var least, most time.Duration
		for _, gap := range gaps {
			longest = max(longest, gap)
			least += max(gap-slack, 0)
			most += gap
		}
		leastSum, mostSum = max(leastSum, least), max(mostSum, most)
		for client := 1; client <= 2; client++ {
			own, _ := silences(requests, 0, func(w *request) bool { return q.shardOf(w.key) == shard && w.client == client })
			ofClient = max(ofClient, slices.Max(own))
		}
	}
	margin, unseen := slack, 0
	if !ends { // the run goes on after the last request
		margin, unseen = time.Hour, 1
	}
	c.times("outage", longest-slack, longest+margin)
	c.times("downtime", leastSum, mostSum+margin)
	c.times("client-outage", ofClient-slack, ofClient+5*margin) // a client's reads are rarer than its writes
	// A primary that is replaced at once may never acknowledge a write.
	c.counts("failovers", failovers, failovers+unseen+strings.Count(q.text(), "FAILOVER")+strings.Count(q.text(), "shutdown"), 0)
}

func TestMeasuresAreWhatTheClientsSaw(t *testing.T) {
	longtest.Costly(t)
	for number := range longtest.Pick(8, 56) {
		t.Run(fmt.Sprint(number), func(t *testing.T) { checkMeasures(t, drawQuestion(number)) })
	}
}

func checkMeasures(t *testing.T, q question) {
	r := run(t, q.text())
	if r.Verdict != sim.OK && r.Verdict != sim.Unknown {
		t.Fatalf("%s\n%s", q.text(), r.Detail)
	}
	requests, final := requestsOf(r)
	sent := 80 * q.shards * int((loadEnds-warmUp)/time.Second)
	isLateWrite := func(w *request) bool {
		return w.value != "" && w.answered && q.shardOf(w.key) == 0 && w.end > loadEnds-time.Second
	}
	refusesWrites := strings.Contains(q.text(), "CONFIG") && !slices.ContainsFunc(requests, isLateWrite)
	servesAgain := r.UnservedSlots == 0 && !refusesWrites
	var c conditions
	c.addRequests(requests, sent)
	c.addLosses(q, requests, final)
	c.addOutages(q, requests, servesAgain)
	if r.Verdict == sim.OK {
		moved := movedSlots * strings.Count(q.text(), "migrate")
		c.counts("slots-moved", moved, moved, 0)
	}
	isUnread := func(w *request) bool { _, isRead := final[w.key]; return !isRead }
	if r.Verdict == sim.OK && (!servesAgain || slices.ContainsFunc(requests, isUnread)) {
		t.Errorf("%s\nthe verdict is ok, but the cluster has not recovered", q.text())
	}
	// The conditions are judged only in a run that has played all its lines.
	if judged := run(t, q.text()+"\nexpect "+strings.Join(c, " ")); judged.Verdict == sim.Violation {
		t.Errorf("%s\n%s", q.text(), judged.Detail)
	} else if judged.Check != "unplayed" && len(judged.Expectations) != len(c) {
		t.Errorf("%s\n%d of %d conditions were judged", q.text(), len(judged.Expectations), len(c))
	}
}

// behaviour describes what the nodes and the clients of a run have done. Unlike the run's hash, it
// does not include the plan.
func behaviour(r *cluster.Result) string {
	var b strings.Builder
	fmt.Fprintln(&b, r.Cluster.BusBytes(), r.Cluster.World.Network().Counters())
	for _, op := range r.History.Operations {
		fmt.Fprintln(&b, op.Client, op.Args, op.Call, op.Return, op.Outcome, len(op.Attempts))
	}
	return b.String()
}

// isReported reports whether the user learns that a line of a file has had no effect.
func isReported(t *testing.T, text string, r *cluster.Result) bool {
	return r.Check == "unplayed" || len(r.IdleFaults) > 0 || len(mustParse(t, "a.sim", text).Warnings) > 0
}

// eventsOf returns lines without a time for a verb. A fault comes in a strong and a weak form.
func eventsOf(t *testing.T, verb string) (events []string) {
	actions := map[string]string{
		"shutdown": "shutdown node-2", "add-nodes": "add-nodes 1", "migrate": "migrate slots=0-9 to=primary",
		"command": "command node-2 CLUSTER FAILOVER", "input": "input client-1 GET k",
	}
	if action, isAction := actions[verb]; isAction {
		return []string{action}
	}
	kind, err := sim.ParseFaultKind(verb)
	if err != nil {
		t.Fatalf("there is no example of %s", verb)
	}
	forms := map[sim.FaultKind][]string{
		sim.FaultPoint:      {"name=lost-replication amount=100%", "name=small-page amount=100%", "name=smal-page amount=100%"},
		sim.FaultKill:       {"", "amount=1 name=before-sync"},
		sim.FaultDelay:      {"amount=50ms"},
		sim.FaultThrottle:   {"amount=80kbit/s", "amount=10Gbit/s"},
		sim.FaultMTU:        {"amount=1400B", "amount=900000B"},
		sim.FaultSlow:       {"amount=1ms"},
		sim.FaultDrift:      {"", "amount=50000ppm"},
		sim.FaultWallJump:   {"", "amount=-5s"},
		sim.FaultDiskSlow:   {"amount=10x", "amount=1x"},
		sim.FaultDiskBitRot: {"amount=1x"},
		sim.FaultReset:      {"", "peers=node-3"},
	}[kind]
	switch {
	case forms != nil:
	case kind.Chance():
		forms = []string{"amount=100%", "amount=0.0001%"}
	default:
		forms = []string{""}
	}
	for _, form := range forms {
		if !kind.Instant() {
			form += " for=1s"
		}
		events = append(events, verb+" node-2 "+form)
	}
	return events
}

func TestEachEventChangesTheRunOrIsReported(t *testing.T) {
	longtest.Costly(t)
	const head = "nodes 3 replicas=1 appendfsync=always\nnetwork bandwidth=1Gbit/s\nclients 1 rate=20/s keys=5 value=2kB\nduration 9s\n"
	contexts := []string{"6s kill node-3 for=2s\n", "6s kill node-2 for=2s\n"}
	for _, context := range contexts[:longtest.Pick(1, 2)] {
		without := behaviour(run(t, head+context))
		for _, verb := range verbs() {
			for _, event := range eventsOf(t, verb) {
				text := head + context + "6500ms " + event
				r := run(t, text)
				changes := behaviour(r) != without
				if !changes && !isReported(t, text, r) {
					t.Errorf("%q has no effect after %q, and the report does not say so", event, context)
				}
				if changes && len(r.IdleFaults) > 0 && r.Check != "unplayed" {
					t.Errorf("%q has an effect after %q, but the report says: %s", event, context, r.IdleFaults)
				}
			}
		}
	}
}

func TestEachOptionChangesTheRunOrIsReported(t *testing.T) {
	longtest.Costly(t)
	const file = `nodes 5 zones=a,b,c NODES
network NETWORK
clients 2 rate=10/s keys=5 CLIENTS
6s kill node-1 for=500ms KILL
7500ms partition node-2 for=1200ms PARTITION
9s crash primary for=500ms
11s shutdown node-3 SHUTDOWN
duration 14s
DATA`
	with := func(place, option string) string {
		text := strings.Replace(file, place, option, 1)
		for _, other := range []string{"NODES", "NETWORK", "CLIENTS", "KILL", "PARTITION", "SHUTDOWN", "DATA"} {
			text = strings.Replace(text, other, "", 1)
		}
		return text
	}
	// The options of a list must all give different runs.
	for _, c := range []struct {
		place   string
		options []string
	}{
		{"NODES", []string{"", "shards=1", "replicas=1", "disk-latency=5ms"}},
		{"NETWORK", []string{
			"", "latency=1ms", "jitter=1ms", "loss=1%", "bandwidth=10Mb/s", "between-zones=1ms", "between=a,b latency=2ms",
		}},
		{"NETWORK", []string{"crash=silent", "crash=reset"}},
		{"CLIENTS", []string{
			"", "writes=10%", "value=1kB", "skew=90%", "skew=90% hot-keys=2", "timeout=200ms", "retry=1x", "retry=100ms", "backoff=10ms",
			"reload=moved", "reload=100ms", "from=6s", "until=9s", "zones=b", "retry=1x connect-timeout=100us",
		}},
		{"KILL", []string{"", "every=4s times=2"}},
		{"PARTITION", []string{"", "peers=node-3", "peer-zone=a"}},
		{"SHUTDOWN", []string{"", "for=2s", "for=100ms"}},
		{"DATA", []string{"", "data 20MB", "data 20MB load=10MB/s"}},
	} {
		seen := map[string]string{}
		for _, option := range c.options {
			text := with(c.place, option)
			r, isWarned := run(t, text), len(mustParse(t, "a.sim", text).Warnings) > 0
			if same, isSame := seen[behaviour(r)]; (isSame && !isWarned) || (r.Verdict != sim.OK && r.Verdict != sim.Unknown) {
				t.Errorf("%q gives the same run as %q, or fails: %s", option, same, r.Detail)
			}
			seen[behaviour(r)] = option
		}
	}
}
