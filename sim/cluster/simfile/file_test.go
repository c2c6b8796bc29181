package simfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

func mustParse(t *testing.T, path, text string) *File {
	t.Helper()
	f, err := Parse(path, strings.Split(text, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// draw returns the run of a seed, after a round trip through the text of a saved run.
func draw(t *testing.T, f *File, seed uint64) (cluster.Config, sim.Plan) {
	t.Helper()
	script, err := f.Script(seed)
	if err == nil {
		script, err = sim.ParseScript(script.String())
	}
	if err != nil {
		t.Fatal(err)
	}
	config, plan, err := cluster.FromScript(script)
	if err != nil {
		t.Fatal(err)
	}
	return config, plan
}

func run(t *testing.T, text string) *cluster.Result {
	t.Helper()
	config, plan := draw(t, mustParse(t, "a.sim", text), 1)
	result, err := cluster.Run("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

const savedHeader = "format 1\nprogram ember\nversion 0.6.0\nscenario swarm\nseed 1\nhost node-1\nhost client-1\n"

func TestErrorsNameTheLineAndTheCure(t *testing.T) {
	const six = "nodes 6 zones=a,b,c\n"
	for text, want := range map[string]string{
		"":                                              "a.sim: the file has no nodes",
		"node 6":                                        `line 1: there is no kind of line "node": did you mean "nodes"?`,
		"nodes 3\nexpect transfer<1s":                   "line 2: transfer measures only the data",
		"nodes 3\nclients 1 reload=30s,10s":             "only one interval",
		"nodes six":                                     `line 1: "six" is not a number from 1 to 1100`,
		"nodes 6 zonse=a":                               `did you mean "zones"?`,
		"nodes 6 min-in-snyc=2":                         `did you mean "min-in-sync"?`,
		"nodes 6 min-in-sync=x":                         "line 1: min-in-sync: ",
		"nodes 6 min-in-sync=3":                         "line 1: with min-in-sync=3 and replicas=1, no write",
		"nodes 6 lease=5000":                            "the grace must be at least",
		"nodes 6 shards=4 replicas=1":                   "needs 8 nodes",
		"nodes 6 config=none.conf":                      "none.conf: ",
		"nodes 2 zones=a,b,c":                           "zone c would have no node",
		"nodes 6\nnetwork between-zones=1ms":            "line 2: between-zones=1ms: the nodes are not in several zones",
		six + "nodes 1 lease=500":                       "line 2: lease must be the same on all nodes",
		six + "min-in-sync 2":                           "line 2: a setting belongs in the line of nodes",
		six + "crash node-1":                            "line 2: a time must come first",
		six + "10 crash node-1":                         `line 2: "10" is not a time`,
		six + "\n# a comment\n10s carsh node-1":         `line 4: there is no fault or action "carsh": did you mean "crash"?`,
		six + "10s crash":                               "line 2: the line must name",
		six + "10s crash node-7":                        "there is no node-7",
		six + "10s crash primary-4":                     "there is no shard 4",
		six + "10s crash primray":                       `did you mean "primary"?`,
		six + "10s crash a":                             "write zone=a",
		six + "10s crash zone=d":                        `there is no zone "d"`,
		six + "10s crash node-1 fro=1s":                 `did you mean "for"?`,
		six + "10s crash node-1 for=1s for=2s":          "for is given twice",
		six + "10s crash node-1 every=1s":               "every and times go together",
		six + "10s crash node\u20131":                   "use the hyphen",
		six + "10s crash\u200b node-1":                  "U+200B",
		`nodes 6 zones="a,b,c"`:                         `line 1: the line has the quote "`,
		six + "10s command node-1 ECHO \u201ca b\u201d": "use the plain quote",
		six + "10s crash primary,primary-1":             "primary-1 is named twice",
		six + "10s crash client-1":                      "a client can only be paused",
		six + "10s restart node-1":                      "use shutdown or kill",
		six + "10s loss node-1":                         "loss needs an amount, such as amount=5%",
		six + "10s loss node-1 amount=120%":             "more than 100%",
		six + "10s partition node-1 peers=node-1":       "both sides",
		six + "10s throttle node-1 amount=1kbit/s":      "the slowest link",
		six + "10s input client-1 sized 0 SET k v":      "line 2: ",
		six + "data lots":                               `line 2: "lots" is not a size`,
		six + "data 1GB\ndata 2GB":                      "line 3: line 2 gives data already",
		six + "data 900TB":                              "would take too long to transfer",
		six + "clients 1 retry=3":                       "or a count such as 3x",
		six + "clients 1 reload=often":                  "an interval such as 30s",
		six + "clients 1 hot-keys=3":                    "as in: skew=90%",
		six + "network crash=hang":                      "must be silent, reset or any",
		six + "expect outgae<3s":                        `line 2: there is no measure "outgae": did you mean "outage"?`,
		six + "expect outage<3":                         "line 2: outage<3: the limit must be a time",
		six + "expect lost=>0":                          "line 2: lost=>0: the comparisons are",
		six + "set cluster min-in-snyc=2":               `line 2: cluster has no value "min-in-snyc": did you mean "min-in-sync"?`,
		six + "network loss=1%\nnetwork loss=2%":        "line 3: line 2 gives loss already",
		six + "duration 20s\n25s crash node-1":          "line 3: this goes on until 25s, but the run ends at 20s",
		six + "duration 20s\n15s crash node-1 for=9s":   "line 3: this goes on until 24s",
		six + "duration 3s":                             "line 2: the run would end before its clients begin",
		savedHeader + "set clustre async=true":          `line 8: Ember`,
		savedHeader + "1s crash hosts=node-2":           `line 8: there is no host "node-2"`,

		// Too large to run.
		"nodes 100000":                                         "not a number from 1 to 1100",
		"nodes 1000\nduration 10h":                             "line 2: 10h0m0s is too long to simulate",
		six + "clients 9 rate=400000/s":                        "line 2: 4000000 requests",
		six + "clients 9 value=8MB":                            "MB of writes",
		six + "6s pause all every=1ms times=99999":             "more than 100000 faults",
		six + "6s pause node-1 every=24h times=100000":         "too long to simulate",
		savedHeader + "set run chaos=100000h":                  "line 8: 100000h0m0s is too long",
		six + "clients 1 rate=500000/s value=8MB\nduration 1h": "too many to simulate",
	} {
		if _, err := Parse("a.sim", strings.Split(text, "\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestShardsAreSpreadOverZones(t *testing.T) {
	for _, c := range []struct {
		line            string
		shards, members int
	}{
		{"nodes 3 zones=a,b,c", 1, 3}, {"nodes 6 zones=a,b,c", 3, 2}, {"nodes 6 zones=a,b", 3, 2}, {"nodes 9 zones=a,b,c", 3, 3},
		{"nodes 10 zones=a,b,c", 3, 3}, {"nodes 12 zones=a,b,c replicas=1", 6, 2}, {"nodes 8 zones=a,b,c,d shards=2", 2, 4},
		{"nodes 7 zones=a,b,c cluster-shards=2 cluster-replicas=2", 2, 3}, {"nodes 999 zones=a,b,c", 333, 3},
	} {
		zones := map[int]map[int]bool{}
		for _, node := range mustParse(t, "a.sim", c.line).config.Nodes {
			if node.Share > 0 {
				zones[node.Number] = map[int]bool{node.Placement.Zone: true}
			} else if node.Follows > 0 {
				zones[node.Follows][node.Placement.Zone] = true
			}
		}
		for primary, of := range zones {
			if len(of) != c.members || len(zones) != c.shards {
				t.Errorf("%s: %d shards, and that of node %d is in %d zones", c.line, len(zones), primary, len(of))
			}
		}
	}
}

func TestSettingsComeFromAConfigurationFile(t *testing.T) {
	dir := t.TempDir()
	const conf = "\ufeffport 7000\r\nmin-in-sync 2\r\nlease 400\r\ngrace 700\r\n" +
		"slave-priority 50\r\ncluster-node-timeout 3000\r\nuser bob on\r\n"
	if err := os.WriteFile(filepath.Join(dir, "ember.conf"), []byte(conf), 0o644); err != nil {
		t.Fatal(err)
	}
	f := mustParse(t, filepath.Join(dir, "a.sim"), "nodes 2 lease=500 config=ember.conf\nnodes 1 replica-priority=0 appendfsync=everysec")
	c, _ := draw(t, f, 1)
	got := fmt.Sprint(c.MinInSync, c.Lease, c.Grace, c.NodeTimeout, c.Gossip.ProbeInterval, c.Nodes[0].Settings, c.Nodes[2].Settings,
		[]string{c.AppendFsync, c.Nodes[2].AppendFsync})
	halved := cluster.DefaultConfig(0, 0, 0).Gossip.ProbeInterval / 2
	if want := fmt.Sprintf("2 500ms 700ms 3s %v [replica-priority=50] [replica-priority=0] [always everysec]", halved); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if len(f.Warnings) != 1 || !strings.HasSuffix(f.Warnings[0], "does not model these settings: port, user") {
		t.Errorf("warnings: %q", f.Warnings)
	}
}

// A setting that is listed as modelled, but not applied, would be ignored in silence.
func TestEveryModelledSettingChangesTheRun(t *testing.T) {
	values := map[string]string{
		"appendfsync": "everysec", "cluster-enabled": "no", "cluster-replicas": "1", "cluster-shards": "1 cluster-replicas=2",
		"cluster-voters": "1", "databases": "4", "cluster-spread-primaries": "yes",
		"grace": "2000", "lease": "500", "maxmemory-policy": "allkeys-lru", "read-consistency": "quorum",
		"replication-ack": "async", "min-in-sync": "2", "min-replicas-to-write": "1", "maxmemory-eviction-tenacity": "50",
	}
	text := func(line string) string {
		script, err := mustParse(t, "a.sim", line+"\nclients 1 rate=1/s").Script(1)
		if err != nil {
			t.Fatal(err)
		}
		return script.String()
	}
	for _, name := range append(settingNames(), "cluster-enabled", "databases") {
		if !isModelled(name) {
			continue
		}
		d, _ := settings.Lookup(name)
		line, value := "nodes 3", values[name]
		if name == "databases" {
			line += " standalone=yes"
		}
		switch {
		case value != "":
		case d.Default == "yes" || d.ServerDefault == "yes":
			value = "no"
		case d.Default == "no":
			value = "yes"
		default:
			value = "2000000"
		}
		if text(line+" "+name+"="+value) == text(line) {
			t.Errorf("%s=%s has no effect", name, value)
		}
	}
}

func TestTimedLines(t *testing.T) {
	for line, want := range map[string]string{
		"10s crash zone=a for=30s # a comment":            "10s crash hosts=node-1,node-4 for=30s",
		"10s\tpartition  zone=a":                          "10s partition hosts=node-1,node-4,client-1",
		"10s loss node-1 peer-zone=b amount=0.5%":         "10s loss hosts=node-1 peers=node-2,node-5 amount=5000ppm",
		"10s throttle hosts=node-1 amount=2Mbit/s":        "10s throttle hosts=node-1 amount=250000B/s",
		"10s kill node-2 for=1s every=2s times=2":         "10s kill hosts=node-2 for=1s|12s kill hosts=node-2 for=1s",
		"10s partition leader for=1s":                     "10s input operator-1 leader FAULT partition peers=all for=1s",
		"10s shutdown zone=b one-by-one=3s":               "10s input operator-1 node-2 SHUTDOWN|13s input operator-1 node-5 SHUTDOWN",
		"10s command replica CLUSTER FORGET #node-3 # no": "10s input operator-1 replica-1 CLUSTER FORGET #node-3",
		"10s migrate slots=5-9 to=primary-2": "10s input operator-1 owner-5 " +
			"CLUSTER MIGRATESLOTS SLOTSRANGE 5 9 NODE #primary-2",
		"10s add-nodes 1": "10s input operator-1 node-7 CLUSTER MEET @primary-1 7000",
		"10s add-nodes 2 together=yes": "10s input operator-1 node-7 CLUSTER MEET @primary-1 7000|" +
			"10s input operator-2 node-8 CLUSTER MEET @primary-1 7000",
	} {
		plan := mustParse(t, "a.sim", line+"\nclients 1 zone=a\nnodes 6 zones=a,b,c").drawEvents(1)
		if got := strings.ReplaceAll(strings.TrimSpace(plan.String()), "\n", "|"); got != want {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestRolesNumberTheShardsAsTheReportDoes(t *testing.T) {
	r := run(t, "nodes 1 spare=yes\nnodes 4 replicas=1\nclients 1 rate=5/s\n6s kill primary-2\nduration 9s")
	if outages := r.Service.Outages; len(outages) != 1 || outages[0].Shard != "shard 2" {
		t.Errorf("the outages are %v", outages)
	}
}

func TestTheSeedDrawsWhatIsOpen(t *testing.T) {
	f := mustParse(t, "a.sim", "nodes 3 zones=a,b,c\n6s..8s crash zone=any")
	hosts, times := map[string]bool{}, map[time.Duration]bool{}
	for seed := range uint64(30) {
		fault := f.drawEvents(seed).Faults[0]
		hosts[fault.Hosts[0]] = true
		times[fault.At] = true
		if fault.At < 6*time.Second || fault.At > 8*time.Second {
			t.Errorf("seed %d: %v", seed, fault)
		}
	}
	if len(hosts) != 3 || len(times) != 30 {
		t.Errorf("%d hosts and %d times", len(hosts), len(times))
	}
}

func TestClientsSendTheDeclaredLoad(t *testing.T) {
	config, plan := draw(t, mustParse(t, "a.sim", "nodes 1\nclients 5 rate=400/s writes=25% value=1kB keys=7 until=15s"), 1)
	writes, keys := 0, map[string]bool{}
	for _, in := range plan.Inputs {
		if in.Args[0] == "sized" && in.Args[1] == "1024" {
			writes++
			keys[in.Args[3]] = true
		}
	}
	first, last := plan.Inputs[0].At, plan.Inputs[len(plan.Inputs)-1].At
	if len(config.Clients) != 5 || len(plan.Inputs) != 4000 || writes < 900 || writes > 1100 || len(keys) != 7 ||
		first < warmUp || last >= 15*time.Second {
		t.Errorf("%d requests from %v to %v, with %d writes of %d keys", len(plan.Inputs), first, last, writes, len(keys))
	}
}

func TestVerdicts(t *testing.T) {
	const small = "nodes 3 zones=a,b,c\nclients 1 rate=20/s keys=5 retry=3x\nduration 9s\n"
	for lines, want := range map[string]string{
		"6s kill primary\nexpect outage < 3s, outage>1s failovers=1 failed<50%": "",
		"6s kill primary\nexpect failovers=1 outage<1s":                         "violation: expect outage<1s",
		"6s kill primary\nexpect failed<=0%":                                    "violation: expect failed<=0%",
		"6s partition primary peers=replica\nexpect outage>500ms":               "",
		"network between-zones=20ms\nexpect p99>40ms p99<1s":                    "",
		"6s crash all for=1s\nexpect lost=0":                                    "",
		"6s kill node-1,node-2\nexpect outage<1m":                               "unknown: unfinished outage",
		"6s kill node-2,node-3\n6s pause node-1 for=50ms":                       "unknown: unfinished outage",
		"6s wipe all for=1s\nexpect lost=0":                                     "violation: expect lost=0",
		"6s wipe all for=1s\nexpect lost=100%":                                  "unknown: unfinished outage",
		"6s partition primary peers=clients for=2s\nexpect outage<1s":           "violation: expect outage<1s",
		"6s partition client-1 for=2s\nexpect outage<1s":                        "violation: expect outage<1s",
		"1s command all CONFIG SET min-replicas-to-write 3":                     "unknown: unfinished outage",
		"6s kill replica for=2s\n6200ms kill replica for=2s\nexpect outage>2s":  "",
		"6s kill primary for=2s\n6200ms kill primary for=2s":                    "unknown: unplayed",
		"6s kill node-2 for=2s\n6200ms kill node-2 for=1s":                      "unknown: unplayed",
		"6s command node-2 CLUSTER FAILOVR":                                     "unknown: unplayed",
		"6s input operator-1 after migration-frozen 0s node-1 PING":             "unknown: unplayed",
		"6s kill all for=1s\n6500ms pause leader for=1s":                        "unknown: unplayed",
	} {
		if r := run(t, small+lines); r.Signature() != want {
			t.Errorf("%q: got %q, want %q: %s", lines, r.Signature(), want, r.Detail)
		}
	}
}

func TestAShardThatRefusesEveryWriteHasAnOutage(t *testing.T) {
	r := run(t, "nodes 2 min-replicas-to-write=2\nclients 1 rate=20/s\nduration 8s\nexpect outage<2s")
	if r.Signature() != "violation: expect outage<2s" {
		t.Errorf("got %q, with the outages %v", r.Signature(), r.Service.Outages)
	}
}

func TestSpeeds(t *testing.T) {
	for text, want := range map[string]int64{
		"100Mb/s": 12_500_000, "100Mbps": 12_500_000, "100mbit/s": 12_500_000, "1Gb/s": 125_000_000, "800Kb/s": 100_000,
		"100MB/s": 100 << 20, "100MiB/s": 100 << 20, "100mb/s": 100 << 20, "100kb/s": 100 << 10, "20000B/s": 20_000,
	} {
		f := mustParse(t, "a.sim", "nodes 1\nnetwork bandwidth="+text)
		isAmbiguous := text == "100mb/s" || text == "100kb/s"
		if got := f.config.Network.Bandwidth; got != want || (len(f.Warnings) > 0) != isAmbiguous {
			t.Errorf("%s: got %d, with the warnings %q", text, got, f.Warnings)
		}
	}
}

func TestLateLinesOfASavedRun(t *testing.T) {
	const late = "42s input client-1 SET k v\n43s pause hosts=node-1"
	if r := run(t, savedHeader+late); r.Audit.Acknowledged != 1 || r.Faults["pause"] != 1 {
		t.Errorf("%d writes, and the faults %v", r.Audit.Acknowledged, r.Faults)
	}
	f := mustParse(t, "a.sim", savedHeader+"set run chaos=10s\n"+late)
	if config, _ := draw(t, f, 1); config.Chaos != 10*time.Second || len(f.Warnings) != 1 || !strings.Contains(f.Warnings[0], "line 9") {
		t.Errorf("chaos=%v, with the warnings %q", config.Chaos, f.Warnings)
	}
}

func TestSavedRunsKeepTheirMeaning(t *testing.T) {
	paths, _ := filepath.Glob("../../scenarios/testdata/*.sim")
	if len(paths) == 0 {
		t.Fatal("there are no saved runs")
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		want, _ := sim.ParseScript(string(text))
		got, err := mustParse(t, path, string(text)).Script(want.Seed)
		if err != nil || got.String() != want.String() {
			t.Errorf("%s has changed: %v", path, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("nodes 6 zones=a,b\nclients 2 zone=a\n6s..7s loss primary peer-zone=any amount=1% for=1s\nexpect lost=0\n9s add-nodes 1")
	f.Add(savedHeader + "1s crash hosts=node-1\nexpect lost=0")
	f.Fuzz(func(t *testing.T, text string) {
		lines := strings.Split(text, "\n")
		if slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "config=") }) {
			return // it would read any file
		}
		if _, err := Parse("a.sim", lines); err != nil && !strings.HasPrefix(err.Error(), "a.sim") {
			t.Error(err)
		}
	})
}

func TestTheManualHasEverySettingAndMeasure(t *testing.T) {
	text, err := os.ReadFile("../../../docs/store/what-if.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	ownSettings := append(cluster.NodeSettings(), "appendfsync", "cluster-voter")
	for scope, names := range map[string][]string{"All nodes": clusterSettings, "Each line of nodes": ownSettings} {
		row := fmt.Sprintf("| %s | `%s` |", scope, strings.Join(slices.Sorted(slices.Values(names)), "`, `"))
		if !strings.Contains(page, row) {
			t.Errorf("the page lacks the row %s", row)
		}
	}
	for _, m := range new(cluster.Result).Measures() {
		if !strings.Contains(page, "`"+m.Name+"`") {
			t.Errorf("the page lacks the measure %s", m.Name)
		}
	}
	_, events, _ := strings.Cut(page, "ready by `5s`.\n\n```text\n")
	events, _, _ = strings.Cut(events, "```")
	if f := mustParse(t, "a.sim", "nodes 6 zones=a,b,c\n"+events); len(f.events) == 0 {
		t.Error("the page has no examples of events")
	}
}
