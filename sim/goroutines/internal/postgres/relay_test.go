//go:build linux

package postgres

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	stories "github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

var scratch string

func TestMain(m *testing.M) {
	if template := os.Getenv("ORPHAN_TEMPLATE"); template != "" {
		orphan(template)
	}
	var err error
	if scratch, err = os.MkdirTemp("", "templates"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// dump has the forms that pg_dump writes.
const dump = `\restrict 4fGh
SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.note (id integer, body text);
COPY public.note (id, body) FROM stdin;
\.

COPY public.note (id, body) FROM stdin;
1	it's; checkpoint;
2	\N
\.

ALTER TABLE ONLY public.note ADD PRIMARY KEY (id);
\unrestrict 4fGh
`

var writeTemplate = sync.OnceValue(func() error {
	return WriteTemplate(filepath.Join(scratch, "template"), scratch, Setup{Args: []string{"-c", "max_connections=20"}, Scripts: []string{
		"\uFEFFCREATE TABLE account (id int PRIMARY KEY, n int);\r\nINSERT INTO account VALUES (1, 0); SELECT pg_sleep(3600); -- the end",
		"CREATE EXTENSION dblink",
		"CREATE ROLE keeper; CREATE USER reader; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader",
		dump, strings.ReplaceAll(strings.ReplaceAll(dump, "\n", "\r\n"), "note", "windows"),
	}})
})

func template(t *testing.T) string {
	longtest.External(t)
	if err := writeTemplate(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(scratch, "template")
}

// A client sends each input as a query. After the word "raw" it sends bytes on a new connection,
// and "close" ends the connection.
type client struct {
	bus    transport.Bus
	server transport.Address
	stream transport.StreamID
}

func (*client) NextDeadline() time.Duration { return sim.Never }

func (c *client) Handle(e sim.Event) {
	switch {
	case e.Kind != sim.EventInput:
	case e.Args[0] == "raw":
		c.bus.SendStream(c.bus.OpenStream(c.server), []byte(e.Args[1]))
	case e.Args[0] == "close":
		c.bus.CloseStream(c.stream)
	default:
		c.bus.SendStream(c.stream, frame('Q', []byte(strings.Join(e.Args, " ")+"\x00")))
	}
}

var greeting = startupMessage(protocol3, []string{"user", "app", "database", "shop"})

// perform runs a plan for the clients a and b, and returns the story.
func perform(t *testing.T, seed uint64, text string) (story string, world *sim.World) {
	t.Helper()
	server, err := Start(template(t), t.TempDir(), seed, 0)
	if err != nil {
		t.Fatal(err)
	}
	program := &Program{Server: server, Log: &stories.Log{}}
	t.Cleanup(func() { program.Close() })
	world = sim.New(sim.Config{Seed: seed, Observe: func(*sim.Record) {}})
	address := netip.AddrPortFrom(world.AddHost("db", program, sim.HostOptions{}).Address(), Port)
	for _, name := range []string{"a", "b"} {
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			h.World().Network().UseTCP(h.Address())
			c := &client{bus: h.Listen(1), server: address}
			c.stream = c.bus.OpenStream(address)
			c.bus.SendStream(c.stream, greeting)
			return c
		}), sim.HostOptions{})
	}
	plan, err := sim.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(time.Minute)
	return tell(program.Log), world
}

func tell(log *stories.Log) (story string) {
	for _, line := range stories.Tell(stories.Run{Calls: log, Clients: []string{"a", "b"}}).CallLines(1000) {
		story += strings.TrimPrefix(line.Text, "db: ") + "\n"
	}
	return story
}

// expect fails the test unless the story of a plan has the parts in order, and its run repeats.
func expect(t *testing.T, plan string, parts ...string) {
	t.Helper()
	story, world := perform(t, 1, plan)
	rest := story
	for _, part := range parts {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found || world.Failure() != nil {
			t.Fatalf("the run ends with %v, and its story lacks %q:\n%s", world.Failure(), part, story)
		}
	}
	if _, again := perform(t, 1, plan); again.Hash() != world.Hash() {
		t.Error("the run does not repeat")
	}
}

// visit returns an input that runs SQL on a new connection with the given parameters.
func visit(at, sql string, parameters ...string) string {
	return fmt.Sprintf("\n%s input b raw %q\n", at, slices.Concat(startupMessage(protocol3, parameters), frame('Q', []byte(sql+"\x00"))))
}

func TestServerIsTheOneInTheURL(t *testing.T) {
	expect(t, `1s input a GRANT USAGE ON SCHEMA public TO app; ALTER DATABASE shop SET work_mem = 77`+
		visit("2s", "SELECT user, current_database(), current_setting('work_mem'), current_setting('max_connections'), lower('É')",
			"user", "app", "database", "shop", "replication", "false")+
		visit("3s", "SHOW lock_timeout", "user", "shop", "options", "-c lock_timeout=7s"),
		"→ ('app', 'shop', '77kB', 20, 'é')", "→ '7s'")
}

func TestRoleOfAMigrationIsNoSuperuser(t *testing.T) {
	const count = "SELECT user, count(*) FROM account"
	expect(t, visit("1s", "SELECT 1", "user", "early", "database", "shop")+
		"2s input a CREATE USER early; CREATE USER late; GRANT SELECT ON account TO public; ALTER TABLE account ENABLE ROW LEVEL SECURITY"+
		visit("3s", count, "user", "early", "database", "shop")+visit("4s", count, "user", "late", "database", "shop"),
		"b#2 gets error 57P01", "→ ('early', 0)", "→ ('late', 0)")
}

func TestRoleOfTheSetupNeedsNoLogin(t *testing.T) {
	expect(t, visit("1s", "SELECT user, current_setting('is_superuser')", "user", "keeper", "database", "shop"), "→ ('keeper', 'off')")
}

func TestDefaultPrivilegesOfTheSetupApplyToMigrations(t *testing.T) {
	reader := []string{"user", "reader", "database", "shop"}
	const migration = "CREATE TABLE open (); CREATE TABLE secret (); REVOKE SELECT ON secret FROM reader"
	expect(t, visit("1s", migration, "user", `it's "odd"; \`, "database", "shop")+
		visit("2s", "TABLE open", reader...)+visit("3s", "TABLE secret", reader...), "TABLE open → no rows", "error 42501")
}

func TestRoleThatFirstMeetsAFullServerConnectsLater(t *testing.T) {
	late := []string{"user", "late", "database", "shop"}
	expect(t, strings.Repeat(visit("1s", "", "user", "app", "database", "shop"), 18)+visit("2s", "SELECT 1", late...)+
		"3s input a close"+visit("4s", "SELECT user", late...), "error 53300", "→ 'late'")
}

func TestDatabasesAreCreatedAndDropped(t *testing.T) {
	other := []string{"user", "app", "database", "other"}
	expect(t, "1s input a CREATE DATABASE other"+visit("2s", "TABLE account", other...)+"3s input a DROP DATABASE other"+
		visit("10s", "DROP DATABASE other WITH (FORCE)", "user", "postgres")+visit("12s", "SELECT 1", other...),
		"error 42P01", "error 55006", "(FORCE) → DROP DATABASE", "error 3D000")
}

func TestSlowStatementReachesItsTimeout(t *testing.T) {
	expect(t, `1s input a SET statement_timeout = 5
		2s point hosts=db name=slow-statements amount=1000000ppm for=1s
		2.5s input a TABLE account`, "is slow for", "TABLE account → error 57014")
}

func TestBatchesCanDeadlock(t *testing.T) {
	const upsert = "INSERT INTO account SELECT g, 0 FROM generate_series(1, 50) g ORDER BY g %s ON CONFLICT (id) DO UPDATE SET n = 1"
	// The commit of the third connection releases both.
	const plan = "1s point hosts=db name=overlap-transactions amount=1000000ppm for=2ms\n1s input a " + upsert + "\n1s input b " + upsert
	expect(t, fmt.Sprintf(plan, "ASC", "DESC")+visit("1.003s", "DELETE FROM note", "user", "app", "database", "shop"), "error 40P01")
}

func TestCopyWritesNoRealFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "export")
	expect(t, fmt.Sprintf("1s input a COPY (SELECT 5, 5) TO '%s'; COPY account FROM '%[1]s'", path), "COPY 1; COPY 1")
	if _, err := os.Stat(path); err == nil {
		t.Error("the file exists")
	}
}

func TestStoryShowsStatementsWaitsAndCommits(t *testing.T) {
	story, world := perform(t, 1, `
		1s input a BEGIN
		2s input a UPDATE account SET n = n + 1
		3s input b UPDATE account SET n = n + 1 RETURNING *
		5s input a COMMIT
		6s input a SELECT 1 / 0
		7s input a BEGIN; DELETE FROM account
		8s input a close
		9s point hosts=db name=break-before-commit amount=1000000ppm for=1s
		9.5s input b DELETE FROM account`)
	want := `a#1 BEGIN
a#1 UPDATE account SET n = n + 1 → UPDATE 1
a#1 COMMIT
b#1 UPDATE account SET n = n + 1 RETURNING * → (1, 2), committed, after waiting for a lock of a#1
a#1 SELECT 1 / 0 → error 22012: division by zero
a#1 BEGIN; DELETE FROM account → BEGIN; DELETE 1
a#1 ends, and its transaction rolls back
b#1 loses its connection in [DELETE FROM account], and the commit does not take effect
`
	if story != want || world.Failure() != nil {
		t.Errorf("the run ends with %v, and its story is:\n%s", world.Failure(), story)
	}
}

func TestStoryOmitsPollsButNoWrite(t *testing.T) {
	var plan string
	for i := range 5 {
		plan += fmt.Sprintf("%d.1s input a BEGIN\n%[1]d.2s input a TABLE account\n%[1]d.3s input a COMMIT\n%[1]d.4s input b SELECT 1\n", i)
	}
	const write = "UPDATE account SET n = 0"
	plan += "6s input a BEGIN\n7s input a TABLE account\n8s input a " + write + "\n9s input a COMMIT\n"
	for i := range 4 {
		plan += fmt.Sprintf("1%ds input b %s\n", i, write)
	}
	story, _ := perform(t, 1, plan)
	// Each poll stands once, and once more before the write that may depend on it.
	for text, want := range map[string]int{"a#1 BEGIN": 2, "a#1 TABLE": 2, "b#1 SELECT 1": 2, write: 5, "times)": 2} {
		if got := strings.Count(story, text); got != want {
			t.Errorf("%q stands %d times, want %d:\n%s", text, got, want, story)
		}
	}
}

func TestShutdownTellsTheClients(t *testing.T) {
	story, _ := perform(t, 1, "1s input a SELECT pg_sleep(9)\n2s input db SIGTERM")
	if strings.Count(story, "error 57P01") != 2 {
		t.Errorf("the story is:\n%s", story)
	}
}

func TestStoryShowsARefusalAfterARestart(t *testing.T) {
	story, _ := perform(t, 1, fmt.Sprintf("1s kill hosts=db for=1s\n2.1s input a raw %q", greeting))
	if !strings.Contains(story, "a gets error 57P03") {
		t.Errorf("the story is:\n%s", story)
	}
}

func TestExitOfABackendIsVisibleAtOnce(t *testing.T) {
	_, world := perform(t, 1, "")
	r := world.Host("db").Process().(*relay)
	// A stopped postmaster collects no child, like one on a busy machine.
	r.Server.postmaster.Process.Signal(unix.SIGSTOP)
	defer r.Server.postmaster.Process.Signal(unix.SIGCONT)
	asker, other := r.sessions[0], r.sessions[1]
	sql := fmt.Sprintf("SELECT pg_terminate_backend(%d, 5000)", other.backend.id)
	world.Load(sim.Plan{Inputs: []sim.Input{{At: world.Now() + time.Second, Host: asker.name[:1], Args: []string{sql}}}})
	world.Run(2 * time.Minute)
	if story := tell(r.Log); !strings.Contains(story, sql+" → 't'") {
		t.Errorf("the story is:\n%s", story)
	}
}

// Each TRUNCATE queues several requests for the checkpointer, which has room for 4,096.
func TestRemovingManyFilesDoesNotBlock(t *testing.T) {
	story, _ := perform(t, 1, `1s input a "DO $$ BEGIN FOR i IN 1..700 LOOP TRUNCATE account; COMMIT; END LOOP; END $$"`)
	if !strings.HasSuffix(story, ", committed\n") {
		t.Errorf("the story is:\n%s", story)
	}
}

func TestStoryClaimsNoCommitThatFails(t *testing.T) {
	story, _ := perform(t, 1, `
		1s input a BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE account; INSERT INTO account VALUES (2, 0)
		2s input b BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE account; INSERT INTO account VALUES (3, 0)
		3s input a COMMIT
		4s point hosts=db name=break-after-commit amount=1000000ppm for=1s
		4.5s input b COMMIT`)
	if !strings.Contains(story, "in [COMMIT], but the server goes on with the commit\nb#1 COMMIT → error 40001") {
		t.Errorf("the story is:\n%s", story)
	}
}

func TestSeedDecidesOrderAndRandomNumbers(t *testing.T) {
	const plan = "1s input a SELECT random()\n1s input b SELECT random()"
	stories, firsts := map[string]bool{}, map[byte]bool{}
	for seed := range uint64(6) {
		story, _ := perform(t, seed, plan)
		stories[story], firsts[story[0]] = true, true
	}
	again, _ := perform(t, 0, plan)
	if len(stories) != 6 || len(firsts) != 2 || !stories[again] {
		t.Errorf("six seeds give %v, and the first then gives %q", stories, again)
	}
}

func TestWhatCannotRepeatIsNamed(t *testing.T) {
	for name, input := range map[string]string{
		"CHECKPOINT":                         "CHECKPOINT",
		"a program that the server starts":   "COPY account TO PROGRAM 'true'",
		"a connection that the server opens": "SELECT dblink_connect('host=" + inherited + "')",
		"replication":                        fmt.Sprintf("raw %q", startupMessage(protocol3, []string{"replication", "database"})),
		"large reply":                        "SELECT repeat('x', 70000000)",
	} {
		_, world := perform(t, 1, "1s input a "+input)
		if f := world.Failure(); f == nil || f.Verdict != Unsupported || f.Check != name {
			t.Errorf("%s ends with %v", input, f)
		}
	}
}

func TestBadMessagesEndOnlyTheirConnection(t *testing.T) {
	var plan string
	for _, bytes := range []string{
		"GET / HTTP/1.1\r\n\r\n", "\x00\x00\x00\x08\x00\x02\x00\x00", "\x00\x00\x00\x09\x00\x03\x00\x00u",
		"\x00\x00\x00\x08\x04\xd2\x16\x2e",
		string(greeting) + "Q\xff\xff\xff\xff", string(greeting) + "B\x00\x00\x00\x05xE\x00\x00\x00\x04S\x00\x00\x00\x04",
		string(greeting) + "?\x00\x00\x00\x04",
	} {
		plan += fmt.Sprintf("1s input a raw %q\n", bytes)
	}
	story, world := perform(t, 1, plan+"2s input b TABLE account")
	if world.Failure() != nil || !strings.HasSuffix(story, "b#1 TABLE account → (1, 0)\n") {
		t.Errorf("the run ends with %v, and its story is:\n%s", world.Failure(), story)
	}
}

func TestDeathOfABackendFailsTheRun(t *testing.T) {
	for signal, check := range map[unix.Signal]string{unix.SIGKILL: "postgres", unix.SIGXCPU: "budget"} {
		_, world := perform(t, 1, "")
		r := world.Host("db").Process().(*relay)
		peer, err := unix.GetsockoptUcred(r.sessions[0].backend.control, unix.SOL_SOCKET, unix.SO_PEERCRED)
		if err != nil {
			t.Fatal(err)
		}
		unix.Kill(int(peer.Pid), signal)
		r.giveTurn(r.sessions[0], false)
		if f := world.Failure(); f == nil || f.Check != check {
			t.Errorf("after %v, the run ends with %v", signal, f)
		}
	}
}

func TestErrorOfTheSetupNamesItsLine(t *testing.T) {
	longtest.External(t)
	work := t.TempDir()
	err := WriteTemplate(filepath.Join(work, "template"), work, Setup{
		User: "app", Database: "shop", Scripts: []string{"ALTER DATABASE shop OWNER TO app", "SELECT 'é';\n\\connect shop\n"},
	})
	if err == nil || !strings.Contains(err.Error(), "setup script 2: line 2: error 42601") || !strings.Contains(err.Error(), "psql") {
		t.Errorf("the error is %v", err)
	}
	if left, _ := os.ReadDir(work); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestSetupReadsADump(t *testing.T) {
	story, _ := perform(t, 1, "1s input a TABLE note\n2s input a TABLE windows")
	if strings.Count(story, "→ (1, 'it's; checkpoint;'), (2, NULL)\n") != 2 {
		t.Errorf("the story is:\n%s", story)
	}
}

func TestMistakesOfTheSetupAreExplained(t *testing.T) {
	server, err := Start(template(t), t.TempDir(), 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	for script, want := range map[string]string{
		"BEGIN; CREATE TABLE lost ()":                         "does not commit",
		"SELECT 1; ALTER TABLE account OWNER TO app":          "statement 2: error 42704",
		"SELECT 1; CREATE INDEX CONCURRENTLY ON account (n)":  "a script of its own",
		"COPY account FROM stdin;\n7\t7\n\\.\nTABLE missing;": "line 4: error 42P01",
		"COPY account FROM stdin":                             "rows must follow",
	} {
		err := server.query(login{initialName, initialName}, script, new(time.Duration), 0)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q has the error %v, want %q", script, err, want)
		}
	}
}

// orphan starts a server with a backend, prints the ID of the postmaster, and dies.
func orphan(template string) {
	runtime.LockOSThread()
	server, err := Start(template, os.TempDir(), 1, 0)
	if err == nil {
		_, err = server.connect()
	}
	if err != nil {
		panic(err)
	}
	fmt.Fprint(os.Stdout, server.postmaster.Process.Pid)
	unix.Kill(os.Getpid(), unix.SIGKILL)
}

func TestServerEndsWithAKilledTest(t *testing.T) {
	test := exec.Command(os.Args[0])
	test.Env = append(os.Environ(), "ORPHAN_TEMPLATE="+template(t), "TMPDIR="+t.TempDir())
	// All processes of the server inherit the pipe, which thus ends when the last of them does.
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	test.ExtraFiles = slices.Repeat([]*os.File{writer}, 2)
	id, err := test.Output()
	writer.Close()
	if len(id) == 0 {
		t.Fatal(err)
	}
	reader.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := reader.Read(make([]byte, 1)); os.IsTimeout(err) {
		t.Errorf("the server %s still runs", id)
	}
}
