package replicated_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/replicated"
	"github.com/ember-cluster/ember/sim"
)

func expectRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("the error is %v, want %q", err, want)
	}
}

// startError returns the error with which a member does not start.
func startError[T any, P replicated.State[T]](t *testing.T, o replicated.Options[T]) error {
	o.Address, o.Replicas = "127.0.0.1:0", 1
	m, err := replicated.Start[T, P](limited(t), o)
	if err == nil {
		m.Close()
	}
	return err
}

func TestOlderVersionRefusesADirectoryAndABackup(t *testing.T) {
	t.Parallel()
	for _, volatile := range []bool{false, true} {
		dir, backup, restored := t.TempDir(), t.TempDir(), t.TempDir()
		m := start(t, options{Dir: dir, Version: 2, Volatile: volatile}, nil)
		for view := range m.Watch(limited(t)) {
			if view.LowestVersion() == 2 {
				break
			}
		}
		expectResult(t, m, transfer{ID: "1", To: ann, Amount: 10}, "10")
		must(t, errors.Join(m.Backup(limited(t), backup), m.Close(), replicated.Restore(limited(t), restored, backup)))
		const refusal = "Options.Version is 1, but the shard's state was written under version 2"
		if !volatile {
			expectRefusal(t, startError(t, options{Dir: dir, Version: 1}), refusal)
		}
		expectRefusal(t, startError(t, options{Dir: restored, Version: 1}), refusal)
		expectBalance(t, start(t, options{Dir: restored, Version: 2}, nil), ann, 10)
	}
}

// A frozenLedger is a later ledger that treats old entries in another way.
type frozenLedger struct{ ledger }

func (*frozenLedger) Apply([]byte) []byte { return []byte("frozen") }

func TestChangedApplyFailsAStartAndTheCheckOfABackup(t *testing.T) {
	t.Parallel()
	dir, backup := t.TempDir(), t.TempDir()
	m := start(t, options{Dir: dir}, nil)
	expectResult(t, m, transfer{ID: "1", To: ann, Amount: 10}, "10")
	must(t, errors.Join(m.Backup(limited(t), backup), m.Close()))
	expectRefusal(t, startError(t, replicated.Options[frozenLedger]{Dir: dir}), "Most likely Apply has changed")
	expectRefusal(t, replicated.CheckBackup[frozenLedger](limited(t), dir, nil), "Apply gives another result")
	expectRefusal(t, replicated.CheckBackup(limited(t), backup, func(slot int, l *ledger) error {
		return fmt.Errorf("slot %d has %d", slot, l.Balances[ann])
	}), fmt.Sprintf("slot %d has 10", member.SlotOf(ann)))
	expectBalance(t, start(t, options{Dir: dir}, nil), ann, 10)
}

func TestRestorePrefersNoAbandonedHistory(t *testing.T) {
	t.Parallel()
	dir, copied, early, abandoned := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	m := start(t, options{Dir: dir}, nil)
	expectResult(t, m, transfer{ID: "first", To: ann, Amount: 1}, "1")
	must(t, errors.Join(m.Backup(limited(t), early), m.Close(), os.CopyFS(copied, os.DirFS(dir))))
	m = start(t, options{Dir: dir}, nil)
	for i := range 200 {
		expectResult(t, m, transfer{ID: fmt.Sprint("mistake", i), To: bob}, "0")
	}
	must(t, errors.Join(m.Backup(limited(t), abandoned), m.Close()))
	m = start(t, options{Dir: copied}, nil)
	expectResult(t, m, transfer{ID: "latest", To: ann, Amount: 1}, "2")
	must(t, m.Close())

	restored := t.TempDir()
	expectRefusal(t, replicated.Restore(limited(t), restored, copied, abandoned), copied+" was written later than "+abandoned)
	must(t, replicated.Restore(limited(t), restored, early, copied))
	expectBalance(t, start(t, options{Dir: restored}, nil), ann, 2)
}

func TestRestoreSkipsNoDirectory(t *testing.T) {
	t.Parallel()
	dir, backup := t.TempDir(), t.TempDir()
	m := start(t, options{Dir: dir}, nil)
	expectResult(t, m, transfer{ID: "1", To: ann, Amount: 1}, "1")
	must(t, errors.Join(m.Backup(limited(t), backup), m.Close()))
	logs, _ := filepath.Glob(filepath.Join(dir, "member-data*"))
	for _, name := range logs {
		must(t, os.Remove(name))
	}
	expectRefusal(t, replicated.Restore(limited(t), t.TempDir(), dir, backup), dir+": it has no complete backup or data log")
}

// These ledgers have a bug in Export or Import.
type (
	emptyExport      struct{ ledger }
	unreadableExport struct{ ledger }
	forgetfulImport  struct{ ledger }
)

func (*emptyExport) Export(io.Writer) error { return nil }

func (*unreadableExport) Export(w io.Writer) error {
	_, err := io.WriteString(w, "{")
	return err
}

func (l *forgetfulImport) Import(r io.Reader) error {
	err := l.ledger.Import(r)
	clear(l.Results)
	return err
}

func TestBackupImportsWhatItFetches(t *testing.T) {
	t.Parallel()
	expectNoBackup[unreadableExport](t, fmt.Sprintf("Import of slot %d cannot read", member.SlotOf(ann)))
}

func TestBackupRefusesAnExportThatWritesNothing(t *testing.T) {
	t.Parallel()
	expectNoBackup[emptyExport](t, fmt.Sprintf("Export of slot %d: it has written nothing", member.SlotOf(ann)))
}

// expectNoBackup makes a deposit, and checks that a backup fails both at the primary and at a gateway.
func expectNoBackup[T any, P replicated.State[T]](t *testing.T, want string) {
	o := replicated.Options[T]{Address: "127.0.0.1:0", Dir: t.TempDir(), Replicas: 1}
	m, err := replicated.Start[T, P](limited(t), o)
	must(t, err)
	defer m.Close()
	_, err = m.Write(limited(t), ann, []byte(`{"ID": "1", "To": "{book}ann", "Amount": 4}`))
	must(t, err)
	o.Dir, o.Gateway, o.Seeds = t.TempDir(), true, []string{m.View().Members[0].Address.String()}
	gateway, err := replicated.Start[T, P](limited(t), o)
	must(t, err)
	defer gateway.Close()

	for _, caller := range []*replicated.Member[T]{m, gateway} {
		backup := t.TempDir()
		expectRefusal(t, caller.Backup(limited(t), backup), want)
		expectRefusal(t, replicated.Restore(limited(t), t.TempDir(), backup), "no complete backup")
	}
}

// simulateRetry makes a deposit, another one and a retry of the first at a single member, and describes the run's failure.
func simulateRetry[T any, P replicated.State[T]](t *testing.T) string {
	w := sim.New(sim.Config{Seed: 1})
	var p *replicated.Process[T]
	w.AddHost("m", sim.ProgramFunc(func(h *sim.Host) sim.Process {
		var err error
		p, err = replicated.Boot[T, P](h, replicated.Options[T]{Address: ":7946", Replicas: 1})
		must(t, err)
		return p
	}), sim.HostOptions{})
	w.Run(10 * time.Second)
	for _, id := range []string{"1", "2", "1"} {
		must(t, p.Write(ann, fmt.Appendf(nil, `{"ID": %q, "To": "{book}ann", "Amount": 4}`, id), func([]byte, error) {}))
	}
	if failure := w.Failure(); failure != nil {
		return fmt.Sprint(failure)
	}
	return ""
}

func TestSimulationTakesTheStateThroughExportAndImport(t *testing.T) {
	if failure := simulateRetry[ledger](t); failure != "" {
		t.Errorf("a correct ledger fails: %s", failure)
	}
	for want, failure := range map[string]string{
		"it has written nothing":                              simulateRetry[emptyExport](t),
		`Apply returns "4", but "12" after Export and Import`: simulateRetry[forgetfulImport](t),
		"cannot read what Export has written":                 simulateRetry[unreadableExport](t),
	} {
		if !strings.Contains(failure, want) {
			t.Errorf("the failure is %q, want %q", failure, want)
		}
	}
}
