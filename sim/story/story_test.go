package story

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// tell returns the report for statements of the host api. Each line begins with a request or "-",
// and the number of a transaction. They are a millisecond apart.
func tell(run Run, room int, script string) (report string) {
	var log Log
	requests := map[string]*Call{"-": nil}
	for i, line := range strings.Split(strings.TrimSpace(script), "\n") {
		f, at := strings.SplitN(strings.TrimSpace(line), " ", 3), time.Duration(i)*time.Millisecond
		if _, exists := requests[f[0]]; !exists {
			requests[f[0]] = newRequest("client", "POST", "", f[0])
			requests[f[0]].At = at
			log.calls = append(log.calls, requests[f[0]])
		}
		log.calls = append(log.calls, &Call{
			At: at, From: "api", To: "db", Cause: requests[f[0]], Transaction: int(f[1][0] - '0'), Text: f[2],
			Changes: strings.Contains(f[2], "commit"),
		})
	}
	run.Calls = &log
	for _, line := range Tell(run).CallLines(room) {
		report += line.Text + "\n"
	}
	return report
}

func TestFoldingKeepsBothSidesOfARace(t *testing.T) {
	got := tell(Run{Failure: &sim.Failure{Detail: "n7 is wrong"}}, 5, `
		/a 1 SELECT * FROM users WHERE id = 1 → 1
		/b 2 UPDATE users SET seen = true WHERE id = 2 → UPDATE 1
		/a 1 SELECT n FROM stock WHERE id = 9 → 5
		- 0 DELETE FROM jobs → DELETE 0
		/b 2 UPDATE stock SET n = 4 WHERE id = 9 → UPDATE 1
		/b 2 INSERT INTO notes VALUES ('n6') → INSERT 0 1
		/b 2 commit
		/a 1 INSERT INTO notes VALUES ('n7') → INSERT 0 1
		/a 1 commit`)
	want := `A client POST /a → no reply yet
B client POST /b → no reply yet
A   db: api SELECT users…; SELECT n FROM stock WHERE id = 9 → 5
B   db: api UPDATE users…; UPDATE stock SET n = 4 WHERE id = 9 → UPDATE 1
B   db: api INSERT notes…; commit
A   db: api INSERT INTO notes VALUES ('n7') → INSERT 0 1
A   db: api commit
`
	if got != want {
		t.Errorf("the report is:\n%s", got)
	}
}

func TestStartUpIsFoldedUnlessItIsSuspect(t *testing.T) {
	const script = `
		- 0 SELECT version FROM schema_migrations → error 42P01: missing
		- 1 CREATE TABLE t () → CREATE TABLE
		- 1 commit
		/a 0 TABLE t → no rows`
	if got := tell(Run{}, 20, script); !strings.HasPrefix(got, "api starts up with 3 calls, until 2ms\nA ") {
		t.Errorf("the report is:\n%s", got)
	}
	struck := tell(Run{Notes: []Note{{At: time.Millisecond, IsFault: true}}}, 20, script)
	failed := tell(Run{}, 20, strings.Replace(script, "42P01", "40P01", 1))
	if strings.Count(struck+failed, "CREATE TABLE t") != 2 {
		t.Errorf("the reports are:\n%s\n%s", struck, failed)
	}
}

func TestPollStaysIfItsResultChangesBack(t *testing.T) {
	got := tell(Run{}, 20, "- 0 TABLE t → 1\n- 0 TABLE t → 2\n- 0 TABLE t → 1\n- 0 TABLE t → 1")
	if got != "db: api TABLE t → 1\ndb: api TABLE t → 2\ndb: api TABLE t → 1 (2 times)\n" {
		t.Errorf("the report is:\n%s", got)
	}
}

func TestReplyIsWhatTheClientHasSeen(t *testing.T) {
	for want, e := range map[string]exchange{
		"101": {server: outcome{true, 2, 200, ""}, client: outcome{true, 1, 101, ""}},
		"timeout (the handler returns 503 only at 2ns)": {server: outcome{true, 2, 503, ""}, client: outcome{true, 1, 0, "timeout"}},
	} {
		e.hasClient = true
		if got := (&Call{From: "a", exchange: e}).reply(); got != want {
			t.Errorf("the reply is %q, want %q", got, want)
		}
	}
}

func TestRESPIsReadOnlyWhenComplete(t *testing.T) {
	const value = "*4\r\n$3\r\na b\r\n$-1\r\n%1\r\n+k\r\n:1\r\n-ERR no\r\n"
	for end := range len(value) {
		if text, _, ok := readRESP([]byte(value[:end]), 0); ok {
			t.Errorf("%q reads as %s", value[:end], text)
		}
	}
	if text, _, _ := readRESP([]byte(value), 0); text != `["a b" nil [k 1] error ERR no]` {
		t.Errorf("the value reads as %s", text)
	}
}

func TestAnErrorAtStartUpIsNotStressed(t *testing.T) {
	late := newRequest("client", "POST", "", "/a")
	late.At = 3
	calls := []*Call{
		{At: 1, From: "api", To: "db", Text: "SELECT 1 → error 57P03: starting"},
		{At: 2, From: "api", To: "db", Text: "SELECT 2 → 2"},
		late,
		{At: 4, From: "api", To: "db", Text: "SELECT 3 → error 40P01: deadlock", Cause: late},
	}
	var tones []view.Tone
	for _, step := range Tell(Run{Calls: &Log{calls: calls}, Clients: []string{"client"}}).Steps() {
		tones = append(tones, step.Tone)
	}
	if !slices.Equal(tones, []view.Tone{view.Plain, view.Plain, view.Wrong, view.Wrong}) {
		t.Errorf("the tones are %v", tones)
	}
}

func TestAnEarlyWriteOutlastsLaterOperationsAndRetries(t *testing.T) {
	run := Run{Calls: &Log{}, Checker: "checker", Failure: &sim.Failure{Time: time.Hour, Detail: "from the state k=2, the following"}}
	add := func(host, request, reply string) {
		id := len(run.Requests)
		at := time.Duration(id) * time.Second
		operation := view.Operation{ID: id, Call: at, Return: at, Outcome: view.Answered, Request: request, Reply: reply}
		run.Requests = append(run.Requests, view.Request{Host: host, Operation: operation})
	}
	add("client", "put k 1", "ok")
	add("client", "put k 2", "ok")
	for i := range 200 {
		add("client", fmt.Sprint("put j ", 10+i), "ok")
	}
	for i := range 60 {
		add("checker", "status", fmt.Sprint("busy-", i))
	}
	run.Unexplained = []int{len(run.Requests)}
	add("checker", "get k", "1")
	report := Tell(run).Text()
	for text, want := range map[string]int{"put k 1": 1, "put k 2": 1, "get k": 1, "status": 2, "203 lines are left out": 1} {
		if strings.Count(report, text) != want {
			t.Errorf("want %q %d times in:\n%s", text, want, report)
		}
	}
}

func TestOnlyTheLastOfManyConflictsAreFollowed(t *testing.T) {
	run := Run{Failure: &sim.Failure{Time: time.Hour}}
	for id := range 100 {
		at := time.Duration(id) * time.Second
		operation := view.Operation{ID: id, Call: at, Return: at, Outcome: view.Answered, Request: fmt.Sprint("put k ", id), Reply: "ok"}
		run.Requests, run.Unexplained = append(run.Requests, view.Request{Host: "c", Operation: operation}), append(run.Unexplained, id)
	}
	if report := Tell(run).Text(); !strings.Contains(report, "  c put k 73 ") || !strings.Contains(report, "  Z c put k 99 ") {
		t.Error(report)
	}
}
