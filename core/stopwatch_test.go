package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/stopwatch"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// A long-running command appears in the slow log, LATENCY and INFO with the total time of its
// pieces and its original arguments.
func TestLongRunningCommandsAreTimedWhole(t *testing.T) {
	t.Parallel()
	options := testOptions()
	var stopwatch time.Duration
	options.Elapsed = func() time.Duration { stopwatch += time.Millisecond; return stopwatch }
	h := openHarness(t, options)
	const keys = 20_000
	var all strings.Builder
	for i := range keys {
		fmt.Fprintf(&all, "SET key:%d v\r\n", i)
	}
	h.send(0, all.String())
	h.open(1)
	h.do(1, "CONFIG SET latency-monitor-threshold 10 slowlog-log-slower-than 10000")
	h.do(1, "SLOWLOG RESET")
	h.do(1, "CONFIG RESETSTAT")
	h.take(0)
	h.send(0, "KEYS key:1999?\r\n")
	if got := h.do(1, "SLOWLOG LEN"); got != ":0\r\n" {
		t.Errorf("the slow log has an unfinished command: %q", got)
	}
	pieces := 0
	for h.replies[0] == "" {
		pieces++
		h.do(1, "GET other"+fmt.Sprint(pieces)) // reuses the request's memory
	}
	if pieces < keys/4096 || !strings.HasPrefix(h.take(0), "*10\r\n") {
		t.Fatalf("KEYS was executed in %d pieces", pieces)
	}
	entry := h.do(1, "SLOWLOG GET")
	var id, at, micros int
	if _, err := fmt.Sscanf(entry, "*1\r\n*6\r\n:%d\r\n:%d\r\n:%d\r\n*2\r\n$4\r\nKEYS\r\n$9\r\nkey:1999?\r\n", &id, &at, &micros); err != nil || micros < pieces*1000 {
		t.Errorf("%d pieces of a millisecond each: %q", pieces, entry)
	}
	if got := h.do(1, "LATENCY LATEST"); !strings.HasPrefix(got, "*1\r\n*4\r\n$7\r\ncommand\r\n") {
		t.Errorf("LATENCY: %q", got)
	}
	if got := h.do(1, "INFO commandstats"); !strings.Contains(got, fmt.Sprintf("cmdstat_keys:calls=1,usec=%d,", micros)) {
		t.Errorf("INFO: %q", got)
	}
}

// slowToAdmit is an observer that lets a second pass between a command's admission and its
// execution.
type slowToAdmit struct{ stopwatch *time.Duration }

func (s slowToAdmit) Executed(ClientID, uint64)                                { *s.stopwatch += time.Second }
func (slowToAdmit) Applied(ClientID, uint64, *keyspace.Mutation)               {}
func (slowToAdmit) Decided(topology.Command, *topology.State, *topology.State) {}

// Work before a command runs, such as eviction, counts toward its duration.
func TestAdmissionTimeCounts(t *testing.T) {
	options := testOptions()
	var stopwatch time.Duration
	options.Elapsed, options.Observer = func() time.Duration { return stopwatch }, slowToAdmit{&stopwatch}
	h := openHarness(t, options)
	h.do(0, "CONFIG RESETSTAT")
	h.send(0, "KEYS a\r\nKEYS b\r\nGET c\r\nSTRLEN c\r\n")
	h.take(0)
	for _, want := range []string{"cmdstat_keys:calls=2,usec=2000000,", "cmdstat_get:calls=1,usec=1000000,", "cmdstat_strlen:calls=1,usec=1000000,"} {
		if got := h.do(0, "INFO commandstats"); !strings.Contains(got, want) {
			t.Errorf("%s is not in %q", want, got)
		}
	}
}

// A secret is never shown to other clients, whether its command is in another letter case, refused,
// misspelt, truncated or in a transaction.
func TestSecretsAreNotShown(t *testing.T) {
	const secret = "s3cret"
	commands := []string{
		"AUTH s3cret", "auth default s3cret", "AUTH a b s3cret", "HELLO 3 AUTH default s3cret", "hello 2 AuTh default s3cret SETNAME me", "HELLO 3 AUTH s3cret",
		"HELLO AUTH default s3cret", "HELLO 3 AUHT default s3cret", "HELLO 3 SETNAME auth AUTH default s3cret", "HELLO 3 AUTH default two s3cret",
		"HELLO 9 AUTH default s3cret", "CONFIG SET requirepass", "CONFIG SET masterauth s3cret", "config set MASTERAUTH s3cret", "CONFIG SET requirepas s3cret",
		"CONFIG SET tls-key-file-pass s3cret maxclients 50", "CONFIG SET maxclients 50 requirepass two s3cret", "CONFIG SET cluster-secret s3cret",
		"CONFIG SET requirepass two words s3cret", "CONFIG SET masteruser s3cret", "CONFIG SET maxclients zero requirepass s3cret",
		"ACL SETUSER bob on >s3cret", "MIGRATE 127.0.0.1 1 k 0 10 AUTH s3cret", "migrate 127.0.0.1 1 k 0 10 auth2 user s3cret", "SENTINEL SET m auth-pass s3cret",
	}
	options := testOptions()
	options.Elapsed = func() time.Duration { return 0 }
	h := openHarness(t, options)
	h.open(1)
	h.open(2)
	h.do(1, "CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 1000")
	h.do(2, "MONITOR")
	for _, command := range commands {
		// A misspelt HELLO echoes the client's own word to it, as in Redis.
		if got := h.do(0, command); strings.Contains(got, secret) && !strings.HasPrefix(command, "HELLO") {
			t.Errorf("%s is answered by %q", command, got)
		}
		h.do(0, "MULTI")
		h.do(0, command)
		h.do(0, "EXEC")
	}
	for _, view := range []string{"SLOWLOG GET -1", "INFO everything", "CLIENT LIST", "LATENCY DOCTOR"} {
		if got := h.do(1, view); strings.Contains(got, secret) {
			at := strings.Index(got, secret)
			t.Errorf("%s shows …%q", view, got[max(0, at-150):at+len(secret)])
		}
	}
	if got := h.take(2); strings.Contains(got, secret) || !strings.Contains(got, `"(redacted)"`) {
		t.Errorf("MONITOR shows %q", got)
	}
	shown := h.do(1, "SLOWLOG GET -1")
	for _, words := range []string{"maxclients\r\n$2\r\n50", "SETNAME\r\n$2\r\nme", "masterauth\r\n$10\r\n(redacted)"} {
		if !strings.Contains(shown, words) {
			t.Errorf("the slow log hides %q", words)
		}
	}
	if news := strings.Join(h.logLines, "\n"); strings.Contains(news, secret) {
		t.Errorf("the log has %s", news)
	}
}

// A blocked command enters the slow log, with its arguments, when it ends.
func TestBlockedCommandsAreTimedWhenTheyEnd(t *testing.T) {
	options := testOptions()
	var stopwatch time.Duration
	options.Elapsed = func() time.Duration { stopwatch += time.Millisecond; return stopwatch }
	for _, end := range []string{"LPUSH list element", "CLIENT UNBLOCK 1"} {
		h := openHarness(t, options)
		h.open(1)
		h.do(1, "CONFIG SET slowlog-log-slower-than 0")
		h.do(1, "SLOWLOG RESET")
		h.send(0, request("BLPOP", "list", "0"))
		if got := h.do(1, "SLOWLOG GET"); strings.Contains(got, "BLPOP") {
			t.Errorf("the slow log has an unfinished command: %q", got)
		}
		h.do(1, end)
		if got := h.do(1, "SLOWLOG GET"); strings.Count(got, "$5\r\nBLPOP\r\n$4\r\nlist\r\n$1\r\n0\r\n") != 1 {
			t.Errorf("after %s, the slow log has %q", end, got)
		}
	}
}

// Durations come from the driver's stopwatch, and show in the slow log, LATENCY and INFO only.
func TestDurationsComeFromTheDriver(t *testing.T) {
	options := testOptions()
	var stopwatch time.Duration
	options.Elapsed = func() time.Duration { stopwatch += 15 * time.Millisecond; return stopwatch }
	h := openHarness(t, options)
	h.do(0, "SLOWLOG RESET")
	h.do(0, "CONFIG SET latency-monitor-threshold 10")
	h.do(0, "LATENCY RESET")
	h.do(0, "CONFIG RESETSTAT")
	h.do(0, "GET k")
	if got := h.do(0, "SLOWLOG GET 1"); !strings.Contains(got, ":15000\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n") {
		t.Errorf("SLOWLOG: %q", got)
	}
	if got := h.do(0, "LATENCY LATEST"); !strings.Contains(got, "$12\r\nfast-command\r\n:1767225600\r\n:15\r\n:15\r\n") {
		t.Errorf("LATENCY: %q", got)
	}
	const want = "cmdstat_get:calls=1,usec=15000,usec_per_call=15000.00,rejected_calls=0,failed_calls=0"
	if got := h.do(0, "INFO commandstats"); !strings.Contains(got, want) {
		t.Errorf("INFO: %q", got)
	}
}

// Consecutive brief commands are timed as a group. Others are timed alone, and so is every command
// if the slow log threshold is low.
func TestSmallCommandsAreTimedTogether(t *testing.T) {
	options := testOptions()
	var elapsed time.Duration
	readings := 0
	options.Elapsed = func() time.Duration {
		readings++
		elapsed += 12 * time.Microsecond
		return elapsed
	}
	h := openHarness(t, options)
	read := func(pipeline string) int {
		before := readings
		h.step(&ClientBatch{Inputs: []ClientInput{{Bytes: []byte(pipeline + "\r\n")}}})
		h.take(0)
		return readings - before
	}
	h.do(0, "CONFIG RESETSTAT")
	if got := read("SET k v\r\nGET k\r\nGET k\r\nINCR n"); got != 2 {
		t.Errorf("four small commands: %d readings", got)
	}
	for _, want := range []string{
		"cmdstat_get:calls=2,usec=6,usec_per_call=3.00", "cmdstat_set:calls=1,usec=3,", "cmdstat_incr:calls=1,usec=3,",
	} {
		if got := h.do(0, "INFO commandstats"); !strings.Contains(got, want) {
			t.Errorf("%s is not in %q", want, got)
		}
	}
	if got := read("RPUSH l a b c\r\nZADD z 1 m\r\nLPOP l\r\nHSET h f v"); got != 2 {
		t.Errorf("four small commands on collections: %d readings", got)
	}
	if got := read("LPOP l 1000000\r\nSADD s" + strings.Repeat(" m", 10)); got != 4 {
		t.Errorf("two commands that may be slow: %d readings", got)
	}
	if got := read("GET k\r\nKEYS *\r\nGET k"); got != 4 {
		t.Errorf("KEYS between two small commands: %d readings", got)
	}
	if got := read("SET k " + strings.Repeat("v", stopwatch.MaxGroupedBytes+1) + "\r\nGET n"); got != 3 {
		t.Errorf("a large value and a small command: %d readings", got)
	}
	if got := read("MULTI\r\nGET n\r\nKEYS *\r\nEXEC"); got != 6 {
		t.Errorf("a transaction: %d readings", got)
	}
	h.do(0, "CONFIG SET slowlog-log-slower-than 5")
	h.do(0, "SLOWLOG RESET")
	if got := read("GET n\r\nGET n"); got != 4 {
		t.Errorf("with a low threshold: %d readings", got)
	}
	h.expect(0, "SLOWLOG LEN", ":3\r\n")
}

// The time of each slot is that of its commands in INFO commandstats. What a transaction or a script
// runs is not counted twice.
func TestSlotsGetTheTimeOfTheirCommands(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"0", "1gb"} { // a limit closes the fast path
		options := testOptions()
		var stopwatch time.Duration
		options.Elapsed = func() time.Duration { stopwatch += 600 * time.Microsecond; return stopwatch }
		h := openHarness(t, options)
		h.do(0, "CONFIG SET cluster-slot-stats-enabled cpu maxmemory "+limit)
		for requests, counted := range map[string]string{
			"GET a\r\nGET a\r\nINCR b\r\nPING\r\n":                      "get",
			"INCR b\r\nLRANGE a 0 -1\r\nINCR b\r\n":                     "lrange",
			"INCR b\r\nMULTI\r\nGET a\r\nLRANGE a 0 -1\r\nEXEC\r\n":     "exec",
			"EVAL \"return redis.call('get',KEYS[1])\" 1 a\r\nPING\r\n": "eval",
		} {
			h.do(0, "CONFIG RESETSTAT")
			h.send(0, requests)
			h.take(0)
			_, line, _ := strings.Cut(h.do(0, "INFO commandstats"), "cmdstat_"+counted+":")
			var calls, micros int
			fmt.Sscanf(line, "calls=%d,usec=%d,", &calls, &micros)
			got := h.do(0, "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495")
			if micros == 0 || !strings.HasSuffix(got, fmt.Sprintf("cpu-usec\r\n:%d\r\n", micros)) {
				t.Errorf("maxmemory %s: %s took %d µs, and its slot has %q", limit, counted, micros, got)
			}
		}
	}
}
