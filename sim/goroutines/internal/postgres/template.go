//go:build linux

package postgres

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

//go:embed _preload/preload.c
var librarySource []byte

// These files of a template stand beside PostgreSQL's own.
const (
	libraryFile  = "preload.so"
	rolesFile    = "roles"    // a line for each role that may log in
	programsFile = "programs" // the directory of the server that has written the template
)

// settings keep the server from doing anything on its own, and make it cheap to start.
const settings = `
listen_addresses = ''
unix_socket_directories = '` + inherited + `'
port = 5432
fsync = off
full_page_writes = off
wal_level = minimal
max_wal_senders = 0
max_wal_size = 100GB
checkpoint_timeout = 1d
wal_writer_delay = 10s
bgwriter_delay = 10s
bgwriter_lru_maxpages = 0
autovacuum = off
max_worker_processes = 0
max_parallel_workers_per_gather = 0
max_logical_replication_workers = 0
jit = off
shared_buffers = 32MB
huge_pages = off
dynamic_shared_memory_type = mmap
restart_after_crash = off
update_process_title = off
log_min_messages = log
log_min_error_statement = panic
timezone = UTC
log_timezone = UTC
default_text_search_config = 'pg_catalog.english'
`

// WriteTemplate creates a database, runs the setup's SQL in it, and leaves the result in a new
// directory, from which [Start] copies it. It works in scratch.
func WriteTemplate(directory, scratch string, setup []string) error {
	runtime.LockOSThread() // the server ends with the thread that has started it
	defer runtime.UnlockOSThread()
	in, err := findInstallation()
	if err != nil {
		return err
	}
	s, err := newServer(scratch)
	if err != nil {
		return err
	}
	defer s.Close()
	s.programs = in.programs
	if err := s.initialize(in); err != nil {
		return err
	}
	// The setup has the same time and random numbers whenever it runs.
	wall := time.Duration(sim.New(sim.Config{}).Epoch())*time.Millisecond - time.Minute
	if err := s.start(0, wall); err != nil {
		return err
	}
	if err := s.runSetup(setup, wall); err != nil {
		return err
	}
	if err := s.shutDown(); err != nil {
		return err
	}
	return s.saveAs(directory)
}

// initialize fills the server's empty directory.
func (s *Server) initialize(in installation) error {
	release, err := in.release()
	if err != nil {
		return err
	}
	initdb := s.command("initdb", "--pgdata="+inherited, "--username="+superuser, "--auth=trust", "--encoding=UTF8", "--locale=C",
		"--wal-segsize=1", "--no-sync")
	if output, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", s.explainStart("initdb", err), output)
	}
	arguments := []string{"-shared", "-fPIC", "-O2", "-o", s.path(libraryFile), "-x", "c", "-", "-ldl"}
	compile := exec.Command(in.compiler[0], slices.Concat(in.compiler[1:], arguments)...)
	compile.Stdin = bytes.NewReader(librarySource)
	if output, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("compiling the library that PostgreSQL loads: %w\n%s", err, output)
	}
	configuration := settings
	if release >= 18 {
		configuration += "io_method = sync\n"
	}
	return errors.Join(
		os.Chmod(s.path(libraryFile), 0o755),
		os.WriteFile(s.path("postgresql.conf"), []byte(configuration), 0o600),
		os.WriteFile(s.path(programsFile), []byte(in.programs), 0o600),
	)
}

// runSetup gives each script a connection of its own, because a dump changes settings.
func (s *Server) runSetup(setup []string, wall time.Duration) error {
	now := time.Duration(0)
	for i, script := range setup {
		if _, err := s.query(strings.TrimPrefix(script, "\uFEFF"), &now, wall); err != nil {
			return fmt.Errorf("setup script %d: %w", i+1, err)
		}
	}
	roles, err := s.query("SELECT rolname FROM pg_catalog.pg_roles WHERE rolcanlogin", &now, wall)
	if err != nil {
		return err
	}
	return os.WriteFile(s.path(rolesFile), []byte(strings.Join(roles, "\n")), 0o600)
}

// query runs a script on a new connection, and returns the first column of its rows. It advances
// now while the script sleeps.
func (s *Server) query(script string, now *time.Duration, wall time.Duration) (rows []string, err error) {
	if strings.Contains(script, "\x00") {
		return nil, errors.New("it has a zero byte. If it is in UTF-16, save it as UTF-8")
	}
	script, copies := readDump(script)
	if name := findUnrepeatable(script); name != "" {
		return nil, errors.New(explainRefusal(name))
	}
	b, err := s.connect()
	if err != nil {
		return nil, err
	}
	defer b.close()
	b.input = slices.Concat(startupMessage(protocol3, []string{"user", superuser, "database", database}), frame('Q', []byte(script+"\x00")))
	b.input, b.inputEnded = append(b.input, copies...), true
	var output []byte
	for {
		t, err := b.run(order{now: *now, wallOffset: wall})
		switch {
		case err != nil:
			return nil, s.explainCrash(err)
		case t.refused != "":
			return nil, errors.New(explainRefusal(t.refused))
		case t.end == waits && t.deadline == sim.Never:
			return nil, errors.New("it waits for ever")
		}
		output, *now = append(output, t.output...), t.now
		if t.end == exits {
			return readResult(output, script)
		}
		if t.end == waits {
			*now = max(*now, t.deadline)
		}
	}
}

// pg_dump writes these for psql: the rows of a table, and two commands that restrict psql itself.
var (
	dumpedRows  = regexp.MustCompile(`(?ims)^COPY [^\n]* FROM stdin;\r?\n.*?^\\\.\r?$`)
	restriction = regexp.MustCompile(`(?m)^\\(un)?restrict \w+`)
)

// readDump divides a script into SQL, whose lines keep their numbers, and the messages that feed
// its COPY statements.
func readDump(script string) (sql string, copies []byte) {
	sql = dumpedRows.ReplaceAllStringFunc(script, func(table string) string {
		statement, rows, _ := strings.Cut(table[:strings.LastIndex(table, `\.`)], "\n")
		copies = slices.Concat(copies, frame('d', []byte(rows)), frame('c', nil))
		return statement + strings.Repeat("\n", strings.Count(table, "\n"))
	})
	// The server ignores this unless a COPY still waits.
	copies = append(copies, frame('f', []byte(`its rows must follow on the next lines, and end with \.`+"\x00"))...)
	return restriction.ReplaceAllString(sql, ""), copies
}

func readResult(output []byte, script string) (rows []string, err error) {
	completed := 0
	for m := range messages(&output) {
		switch m.kind {
		case 'D':
			if values := readValues(&m.body); len(values) > 0 {
				rows = append(rows, string(values[0]))
			}
		case 'C':
			completed++
		case 'E':
			return nil, errors.New(readFailure(m.body).locate(script, completed))
		case 'Z':
			if m.body.number(1) != 'I' {
				return nil, errors.New("it begins a transaction, but does not commit it")
			}
		}
	}
	return rows, nil
}

// saveAs copies what a run needs of the stopped server's directory.
func (s *Server) saveAs(directory string) error {
	// No run connects to PostgreSQL's two templates, which are the databases with the lowest IDs.
	// The statistics have real times.
	databases, err := os.ReadDir(s.path("base"))
	if err != nil {
		return err
	}
	databases = slices.DeleteFunc(databases, func(d os.DirEntry) bool { return firstNumber(d.Name()) == 0 })
	slices.SortFunc(databases, func(a, b os.DirEntry) int { return firstNumber(a.Name()) - firstNumber(b.Name()) })
	statistics, _ := filepath.Glob(s.path("pg_stat/*"))
	unused := append(statistics, s.path("base/"+databases[0].Name()), s.path("base/"+databases[1].Name()), s.path(controlFile))
	for _, path := range unused {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	partial := directory + ".partial"
	if err := errors.Join(os.RemoveAll(partial), os.CopyFS(partial, os.DirFS(s.directory.Name()))); err != nil {
		return err
	}
	return os.Rename(partial, directory)
}
