package replicated_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/replicated"
	"github.com/ember-cluster/ember/sim"
)

// A transfer is an entry. Without From it is a deposit. Its ID makes a retry harmless.
type transfer struct {
	ID, From, To string
	Amount       int64
}

// A ledger has the accounts of one slot.
type ledger struct {
	Balances map[string]int64
	// Results has the result of each transfer by its ID.
	Results map[string]string
}

func (l *ledger) Export(w io.Writer) error { return json.NewEncoder(w).Encode(l) }
func (l *ledger) Import(r io.Reader) error { return json.NewDecoder(r).Decode(l) }

func (l *ledger) Apply(entry []byte) []byte {
	var t transfer
	if json.Unmarshal(entry, &t) != nil || t.Amount < 0 {
		return []byte("invalid")
	}
	if l.Balances == nil {
		*l = ledger{map[string]int64{}, map[string]string{}}
	}
	if _, isRetry := l.Results[t.ID]; !isRetry {
		l.Results[t.ID] = l.post(t)
	}
	return []byte(l.Results[t.ID])
}

func (l *ledger) post(t transfer) string {
	if t.From != "" {
		if l.Balances[t.From] < t.Amount {
			return "insufficient"
		}
		l.Balances[t.From] -= t.Amount
	}
	l.Balances[t.To] += t.Amount
	return fmt.Sprint(l.Balances[t.To])
}

type (
	options = replicated.Options[ledger]
	bank    = replicated.Member[ledger]
)

const ann, bob = "{book}ann", "{book}bob"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// limited ends a hang. It allows for the race detector, under which loading all slots takes ten times as long.
func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// start starts a member with one replica, which joins through seed unless that is nil.
func start(t *testing.T, o options, seed *bank) *bank {
	t.Helper()
	o.Address, o.Replicas = "127.0.0.1:0", 1
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	if seed != nil {
		o.Seeds = []string{seed.View().Owner(ann).Address.String()}
	}
	m, err := replicated.Start(limited(t), o)
	must(t, err)
	t.Cleanup(func() { m.Close() })
	must(t, m.WaitInSync(limited(t)))
	return m
}

func expectResult(t *testing.T, m *bank, entry transfer, want string) {
	t.Helper()
	data, _ := json.Marshal(entry)
	if result, err := m.Write(limited(t), entry.To, data); string(result) != want || err != nil {
		t.Fatalf("%+v gives %q and %v, want %s", entry, result, err, want)
	}
}

func expectBalance(t *testing.T, m *bank, account string, want int64) {
	t.Helper()
	var balance int64
	must(t, m.Read(limited(t), account, func(l *ledger) { balance = l.Balances[account] }))
	if balance != want {
		t.Errorf("%s has %d, want %d", account, balance, want)
	}
}

func TestStateIsDurableByDefault(t *testing.T) {
	t.Parallel()
	o := options{Dir: t.TempDir()}
	m := start(t, o, nil)
	expectBalance(t, m, ann, 0)
	expectResult(t, m, transfer{ID: "1", To: ann, Amount: 10}, "10")
	expectResult(t, m, transfer{ID: "2", From: ann, To: bob, Amount: 7}, "7")
	must(t, m.Close())

	m = start(t, o, nil)
	expectResult(t, m, transfer{ID: "2", From: ann, To: bob, Amount: 7}, "7")
	expectResult(t, m, transfer{ID: "3", From: ann, To: bob, Amount: 7}, "insufficient")
	expectBalance(t, m, ann, 3)
}

func TestFounderKeepsTheStateThatItIsGiven(t *testing.T) {
	t.Parallel()
	load := func(_ context.Context, slot int, l *ledger) error {
		if slot == member.SlotOf(ann) {
			*l = ledger{map[string]int64{ann: 5}, map[string]string{}}
		}
		return nil
	}
	o := options{Dir: t.TempDir(), Load: load}
	must(t, start(t, o, nil).Close()) // no request has asked for the slot
	founder := start(t, options{Dir: o.Dir}, nil)
	replica := start(t, options{}, founder)
	must(t, founder.Close())
	expectBalance(t, replica, ann, 5)
}

func TestBackupIsRestored(t *testing.T) {
	t.Parallel()
	for _, volatile := range []bool{false, true} {
		m := start(t, options{Volatile: volatile}, nil)
		expectResult(t, m, transfer{ID: "1", To: ann, Amount: 10}, "10")
		backup, dir := t.TempDir(), t.TempDir()
		must(t, m.Backup(limited(t), backup))
		must(t, replicated.Restore(limited(t), dir, backup))
		expectBalance(t, start(t, options{Dir: dir}, nil), ann, 10)
	}
}

func TestReplicaSalvagesAVolatileState(t *testing.T) {
	t.Parallel()
	primary := start(t, options{Volatile: true}, nil)
	replica := start(t, options{Volatile: true}, primary)
	expectResult(t, primary, transfer{ID: "1", To: ann, Amount: 10}, "10")
	backup, dir := t.TempDir(), t.TempDir()
	must(t, replica.Salvage(limited(t), backup))
	must(t, replicated.Restore(limited(t), dir, backup))
	expectBalance(t, start(t, options{Dir: dir}, nil), ann, 10)
}

func TestGatewayNamesTheOwnerAndHasNothingToSalvage(t *testing.T) {
	t.Parallel()
	primary := start(t, options{}, nil)
	dir := t.TempDir()
	gateway := start(t, options{Gateway: true, Dir: dir}, primary)
	must(t, primary.CheckOwner(member.SlotOf(ann)))
	_, writeErr := gateway.Write(limited(t), ann, nil)
	for _, err := range []error{gateway.CheckOwner(member.SlotOf(ann)), writeErr} {
		if other, ok := errors.AsType[*member.NotOwnerError](err); !ok || other.Owner.ID != primary.View().Self {
			t.Errorf("the gateway gives %v", err)
		}
	}
	if gateway.Salvage(limited(t), t.TempDir()) == nil {
		t.Error("the gateway has made a backup")
	}
	// With one, a gateway of release 0.8.0 would refuse the directory.
	if logs, _ := filepath.Glob(filepath.Join(dir, "member-data*")); logs != nil {
		t.Errorf("the gateway has the data log %v", logs)
	}
}

func TestBootedMembersHaveTwoReplicasByDefault(t *testing.T) {
	w := sim.New(sim.Config{Seed: 1})
	var members [3]*replicated.Process[ledger]
	var seeds []string
	for i := range members {
		h := w.AddHost(fmt.Sprint("m", i), sim.ProgramFunc(func(h *sim.Host) sim.Process {
			p, err := replicated.Boot(h, options{Address: ":7946", Seeds: seeds})
			must(t, err)
			members[i] = p
			return p
		}), sim.HostOptions{})
		seeds = append(seeds, fmt.Sprint(h.Address(), ":7946"))
	}
	w.Run(30 * time.Second)
	var balance int64
	for _, p := range members {
		if p.Stats().Slots > 0 && p.Stats().InSync == 3 {
			must(t, p.Write(ann, []byte(`{"To": "{book}ann", "Amount": 4}`), func(_ []byte, err error) { must(t, err) }))
			must(t, p.Read(ann, func(l *ledger) { balance = l.Balances[ann] }, func(err error) { must(t, err) }))
		}
	}
	w.Run(31 * time.Second)
	if balance != 4 {
		t.Errorf("the balance is %d", balance)
	}
}
