package redis

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/linearizability/checker"
	"pgregory.net/rapid"
)

// drawSimulation draws the parameters of a history.
func drawSimulation(t *rapid.T, operations int) *simulation {
	return &simulation{
		clients:    rapid.IntRange(1, 6).Draw(t, "clients"),
		operations: rapid.IntRange(1, operations).Draw(t, "operations"),
		keys:       rapid.IntRange(1, 3).Draw(t, "keys"),
		lost:       rapid.IntRange(0, 40).Draw(t, "lost"),
		expiry:     rapid.Bool().Draw(t, "expiry"),
		multi:      rapid.Bool().Draw(t, "multi"),
		clockError: time.Duration(rapid.IntRange(0, 10).Draw(t, "clock error")) * time.Millisecond,
		choose:     chooseByRapid(t),

		transactions: rapid.Bool().Draw(t, "transactions"),
	}
}

// logged returns a checker.Log backed by times.
func logged(times map[uint64]time.Duration) checker.Log {
	return func(id uint64) (time.Duration, bool) {
		at, ok := times[id]
		return at, ok
	}
}

// resolve is like Resolve but does not modify history.
func resolve(history []Operation, applied map[uint64]time.Duration) []Operation {
	return Resolve(slices.Clone(history), logged(applied))
}

// A correct history is never illegal, and it is always legal once unknown outcomes are resolved.
func TestCorrectHistoriesAreLegal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSimulation(t, 40)
		history, applied := s.run()
		options := checker.Options{MaxClockError: s.clockError, StepBudget: 20_000}
		if report := Check(resolve(history, applied), options); report.Verdict != checker.Legal {
			t.Fatalf("resolved: %v", &report)
		}
		if report := Check(history, options); report.Verdict == checker.Illegal || report.Err != nil {
			t.Fatalf("unresolved: %v", &report)
		}
		if missing := Unlogged(history, logged(applied)); len(missing) > 0 {
			t.Fatalf("unlogged: %v", List(missing))
		}
	})
}

// An impossible reply makes a correct history illegal, and the window contains it.
func TestWrongReplyIsFound(t *testing.T) {
	longtest.FixRapidCases(t)
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		s := drawSimulation(t, 40)
		history, applied := s.run()
		var answered []int
		for i, o := range history {
			if o.Outcome == checker.OK {
				answered = append(answered, i)
			}
		}
		if len(answered) == 0 {
			return
		}
		corrupted := rapid.SampledFrom(answered).Draw(t, "spoilt")
		history[corrupted].Reply = bulkReply("never written")
		report := Check(resolve(history, applied), checker.Options{MaxClockError: s.clockError})
		if report.Verdict != checker.Illegal {
			t.Fatalf("%v\nwith the reply of #%d corrupted", &report, history[corrupted].ID)
		}
		_, window, ok := report.Window()
		if !ok || !slices.ContainsFunc(window, func(o checker.Operation) bool { return o.ID == history[corrupted].ID }) {
			t.Fatalf("%v\nlacks the corrupted #%d", &report, history[corrupted].ID)
		}
		found++
	})
	if found == 0 {
		t.Error("no history was corrupted")
	}
}

// A lost acknowledged write is detected if the key is read before it is overwritten, unless a
// concurrent write could have come later.
func TestLostWritesAreMostlyFound(t *testing.T) {
	found, lost := 0, 0
	for seed := range uint64(200) {
		s := &simulation{clients: 4, operations: 80, keys: 4, lost: 10, forget: true, choose: chooseBySeed(seed)}
		history, applied := s.run()
		if !s.forgot {
			continue
		}
		lost++
		if report := Check(resolve(history, applied), checker.Options{}); report.Verdict == checker.Illegal {
			found++
		}
	}
	if lost < 150 || found*10 < lost*9 {
		t.Errorf("%d of %d lost writes were found", found, lost)
	}
}

// bruteForce tries every order of a few operations on a naive store.
func bruteForce(rest []Operation, done []Operation) bool {
	if !slices.ContainsFunc(rest, func(o Operation) bool { return o.Outcome == checker.OK || o.Outcome == checker.Applied }) {
		if replay(done) {
			return true
		}
	}
	for i, o := range rest {
		tooEarly := slices.ContainsFunc(rest, func(other Operation) bool {
			return other.Outcome != checker.Unknown && other.Outcome != checker.Failed && other.Return < o.Call
		})
		if o.Outcome == checker.Failed || tooEarly {
			continue
		}
		if bruteForce(slices.Delete(slices.Clone(rest), i, i+1), append(slices.Clone(done), o)) {
			return true
		}
	}
	return false
}

// attempt executes an operation. A transaction that is known to have aborted has no effect.
func (s naiveStore) attempt(o Operation) (Reply, bool) {
	if o.Args[0] == "WATCH" && o.Outcome == checker.OK && o.Reply.Items[1].Kind == Nil {
		return s.transaction(o.Args, 0, true)
	}
	return s.execute(o.Args, 0)
}

// replay reports whether an order explains the replies.
func replay(order []Operation) bool {
	store := naiveStore{}
	for _, o := range order {
		reply, _ := store.attempt(o)
		if o.Outcome == checker.OK && !reply.Equal(o.Reply) {
			return false
		}
	}
	return true
}

// On small histories with arbitrary replies, the verdict agrees with trying every order.
func TestAgreesWithBruteForce(t *testing.T) {
	longtest.FixRapidCases(t)
	verdicts := map[checker.Verdict]int{}
	rapid.Check(t, func(t *rapid.T) {
		var history []Operation
		for i := range rapid.IntRange(1, 6).Draw(t, "operations") {
			o := Operation{ID: uint64(i), Client: i}
			o.Args = rapid.SampledFrom([][]string{{"SET", "a", "x"}, {"SET", "a", "y"}, {"SET", "a", "z", "NX"}, {"GET", "a"},
				{"APPEND", "a", "x"}, {"DEL", "a"}, {"MSET", "a", "x", "b", "x"}, {"MGET", "a", "b"}, {"GET", "b"},
				{"RENAME", "a", "b"}, strings.Fields("MULTI ; SET a x ; APPEND b y ; EXEC"), strings.Fields("MULTI ; SET a z ; DISCARD"),
				strings.Fields("MULTI ; SET a z ; GET a b ; EXEC"), strings.Fields("WATCH a ; GET a ; MULTI ; SET a y ; SET b y ; EXEC")}).Draw(t, "command")
			o.Call = time.Duration(rapid.IntRange(0, 9).Draw(t, "call"))
			o.Return = o.Call + time.Duration(rapid.IntRange(0, 5).Draw(t, "takes"))
			o.Outcome = rapid.SampledFrom([]checker.Outcome{checker.OK, checker.OK, checker.OK, checker.Unknown, checker.Applied, checker.Failed}).Draw(t, "outcome")
			o.Reply = drawReply(t, o.Args)
			history = append(history, o)
		}
		want := checker.Illegal
		if bruteForce(history, nil) {
			want = checker.Legal
		}
		report := Check(history, checker.Options{})
		if report.Verdict != want {
			t.Fatalf("%v\nwant %v for\n%s", &report, want, List(history))
		}
		witness := drawWitness(t, history)
		if report := Check(history, checker.Options{Witness: logged(witness), PorcupineFirst: true}); report.Verdict != want {
			t.Fatalf("with porcupine first: %v, want %v", &report, want)
		}
		if report := Check(history, checker.Options{Witness: logged(witness)}); report.Verdict != want {
			t.Fatalf("%v\nwant %v, with witness %v for\n%s", &report, want, witness, List(history))
		}
		if _, _, ok := report.Window(); ok != (want == checker.Illegal) {
			t.Fatalf("%v\nhas a window: %t", &report, ok)
		}
		verdicts[want]++
	})
	if verdicts[checker.Legal] < 5 || verdicts[checker.Illegal] < 5 {
		t.Errorf("verdicts %v are one-sided", verdicts)
	}
}

// drawWitness draws witness instants, which may be impossible.
func drawWitness(t *rapid.T, history []Operation) map[uint64]time.Duration {
	hints := map[uint64]time.Duration{}
	for _, o := range history {
		if rapid.Bool().Draw(t, "said") {
			hints[o.ID] = o.Call + time.Duration(rapid.IntRange(-1, 6).Draw(t, "after"))
		}
	}
	return hints
}

// drawReply draws a reply that the command could have.
func drawReply(t *rapid.T, args []string) Reply {
	value := func() Reply {
		return rapid.SampledFrom([]Reply{{Kind: Nil}, bulkReply("x"), bulkReply("y"), bulkReply("z"), bulkReply("xx")}).Draw(t, "value")
	}
	body := func(items ...Reply) Reply { return Reply{Kind: Array, Items: items} }
	switch args[0] {
	case "WATCH":
		end := rapid.SampledFrom([]Reply{body(okReply, okReply), {Kind: Nil}}).Draw(t, "end")
		return Reply{Kind: Array, Items: []Reply{value(), end}}
	case "MULTI":
		switch {
		case slices.Contains(args, "DISCARD"):
			return okReply
		case slices.Contains(args, "APPEND"):
			return body(okReply, integerReply(int64(rapid.IntRange(1, 2).Draw(t, "number"))))
		}
		return rapid.SampledFrom([]Reply{errorReply(errExecAbort), errorReply(errExecAbort), body(okReply, value())}).Draw(t, "end")
	case "RENAME":
		return rapid.SampledFrom([]Reply{okReply, errorReply(errNoSuchKey)}).Draw(t, "reply")
	case "GET":
		return value()
	case "MGET":
		return Reply{Kind: Array, Items: []Reply{value(), value()}}
	case "SET":
		return rapid.SampledFrom([]Reply{okReply, okReply, {Kind: Nil}}).Draw(t, "reply")
	case "MSET":
		return okReply
	}
	return integerReply(int64(rapid.IntRange(0, 2).Draw(t, "number")))
}

// The report is the same on every run and for any order of the operations.
func TestReportIsDeterministic(t *testing.T) {
	for seed := range uint64(20) {
		s := &simulation{clients: 5, operations: 120, keys: 3, lost: 20, multi: seed%2 == 0, choose: chooseBySeed(seed)}
		s.transactions = seed%4 == 1
		history, applied := s.run()
		history = resolve(history, applied)
		if seed%3 > 0 {
			corrupted := len(history) / 2
			history[corrupted].Outcome, history[corrupted].Reply = checker.OK, bulkReply("never written")
		}
		first := Check(history, checker.Options{})
		shuffled := slices.Clone(history)
		rand.New(rand.NewPCG(seed, 1)).Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		second := Check(shuffled, checker.Options{})
		if first.String() != second.String() || first.Steps != second.Steps {
			t.Errorf("seed %d: %v in %d steps, shuffled %v in %d steps", seed, &first, first.Steps, &second, second.Steps)
		}
	}
}

// With 30% of the replies lost, resolving keeps the search near one step per operation, on both
// legal and illegal histories.
func TestResolvedHistoriesAreCheap(t *testing.T) {
	for seed := range uint64(5) {
		s := &simulation{clients: 8, operations: 1500, keys: 6, lost: 30, choose: chooseBySeed(seed)}
		history, applied := s.run()
		resolved := resolve(history, applied)
		report := Check(resolved, checker.Options{})
		if report.Verdict != checker.Legal || report.Steps > 5*len(resolved) {
			t.Errorf("seed %d: %d operations, %v", seed, len(resolved), &report)
		}
		corrupted := slices.IndexFunc(resolved, func(o Operation) bool {
			return o.Outcome == checker.OK && o.Args[0] == "GET" && o.Reply.Kind == Bulk && o.Call > time.Second
		})
		resolved[corrupted].Reply = bulkReply("never written")
		if report := Check(resolved, checker.Options{}); report.Verdict != checker.Illegal || report.Steps > 10*len(resolved) {
			t.Errorf("seed %d, with a wrong read: %v in %d steps", seed, report.Verdict, report.Steps)
		}
	}
}

// Comparing worlds is charged to the budget: a few SPOPs without replies create very many of them.
func TestBudgetBoundsTheStates(t *testing.T) {
	history := []Operation{{ID: 0, Args: strings.Fields("SADD s a b c d e f g h i j k l m n"), Reply: integerReply(14)}}
	for id := range 4 {
		at := time.Duration(id+1) * time.Second
		history = append(history, Operation{ID: uint64(id + 1), Args: []string{"SPOP", "s"}, Call: at, Return: at, Outcome: checker.Applied})
	}
	history = append(history, Operation{ID: 5, Args: []string{"SCARD", "s"}, Call: time.Minute, Return: time.Minute, Reply: integerReply(10)})
	if report := Check(history, checker.Options{StepBudget: 10_000}); report.Verdict != checker.Undecided {
		t.Errorf("%v after %d steps", report.Verdict, report.Steps)
	}
	if report := Check(history, checker.Options{}); report.Verdict != checker.Legal {
		t.Errorf("with more steps: %v after %d", report.Verdict, report.Steps)
	}
}

// Each of the three searches stops when its budget is spent, and the verdict is Undecided.
func TestBudgetBoundsTheSearch(t *testing.T) {
	s := &simulation{clients: 8, operations: 400, keys: 1, lost: 60, choose: chooseBySeed(1)}
	history, _ := s.run()
	history = append(history, Operation{ID: 1 << 32, Args: []string{"GET", "{t}0"}, Call: time.Hour, Return: time.Hour, Reply: bulkReply("never written")})
	report := Check(history, checker.Options{StepBudget: 5000})
	if report.Verdict != checker.Undecided || report.Steps != 3*5000 || report.Err != nil {
		t.Errorf("%v after %d steps, %v", report.Verdict, report.Steps, report.Err)
	}
	if err := report.WriteHTML(&bytes.Buffer{}); err == nil {
		t.Error("an undecided partition was drawn")
	}
}

// appendsInReverse returns seven overlapping APPENDs, and a witness that orders them in reverse.
func appendsInReverse() (lines []string, hints map[uint64]time.Duration) {
	hints = map[uint64]time.Duration{}
	for client := range 7 {
		lines = append(lines, fmt.Sprintf("%d 0-90 APPEND a %d → applied", client, client))
		hints[uint64(client+1)] = time.Duration(90-client) * time.Second
	}
	return lines, hints
}

// A partition that the witness explains needs no search, even if another one is illegal. The report
// on the illegal one shows the history's times, not the witness's.
func TestWitnessAvoidsSearch(t *testing.T) {
	lines, hints := appendsInReverse()
	lines = append(lines, `0 91-92 GET a → "6543210"`, `0 93-95 GET b → "x"`)
	hints[9] = 94 * time.Second
	history := parseHistory(t, strings.Join(lines, "\n"))
	if report := Check(history, checker.Options{}); report.Verdict != checker.Illegal || report.Steps < 1000 {
		t.Fatalf("without a witness: %v after %d steps", &report, report.Steps)
	}
	report := Check(history, checker.Options{Witness: logged(hints)})
	if report.Verdict != checker.Illegal || !slices.Equal(report.Keys, []string{"b"}) || report.Steps > 20 {
		t.Errorf("%v after %d steps", &report, report.Steps)
	}
	if _, window, ok := report.Window(); !ok || len(window) != 1 || window[0].Call != 93*time.Second || window[0].Return != 95*time.Second {
		t.Errorf("the window is %v", window)
	}
}

func TestWitnessGetsOnlyWhatPorcupineLeaves(t *testing.T) {
	lines, hints := appendsInReverse()
	lines = append(lines, `0 91-92 GET a → "6543210"`, `0 93-94 SET b x → OK`, `0 95-96 GET b → "x"`)
	options := checker.Options{PorcupineFirst: true, Witness: func(id uint64) (time.Duration, bool) {
		if id > 8 {
			t.Errorf("the witness is asked about operation %d, which is on the easy key", id)
		}
		return logged(hints)(id)
	}}
	report := Check(parseHistory(t, strings.Join(lines, "\n")), options)
	if report.Verdict != checker.Legal || len(report.ByPorcupine) != 2 || len(report.ByWitness) != 8 {
		t.Errorf("%v with %d operations by porcupine and %d by the witness", &report, len(report.ByPorcupine), len(report.ByWitness))
	}
	report = Check(parseHistory(t, strings.Join(append(lines, `0 97-98 GET b → "y"`), "\n")), options)
	if _, _, located := report.Window(); report.Verdict != checker.Illegal || len(report.ByPorcupine) != 3 || !located {
		t.Errorf("%v with %d operations by porcupine", &report, len(report.ByPorcupine))
	}
}

func TestPipelineShortensTheSearchButKeepsTheVerdict(t *testing.T) {
	lines, _ := appendsInReverse()
	options := checker.Options{PorcupineFirst: true, Pipeline: func(id uint64) (string, uint64) {
		if id == 8 { // the read
			return "", 0
		}
		return "appender", 8 - id
	}}
	for _, test := range []struct {
		read        string
		verdict     checker.Verdict
		byPorcupine int
	}{{"6543210", checker.Legal, 8}, {"6543201", checker.Legal, 0}, {"never", checker.Illegal, 0}} {
		report := Check(parseHistory(t, strings.Join(lines, "\n")+"\n"+`0 91-92 GET a → "`+test.read+`"`), options)
		if report.Verdict != test.verdict || len(report.ByPorcupine) != test.byPorcupine {
			t.Errorf("%s: %v with %d operations by porcupine", test.read, &report, len(report.ByPorcupine))
		}
	}
}

// An undecided report still shows where the witness's order fails.
func TestUndecidedReportShowsWhereWitnessFails(t *testing.T) {
	lines, hints := appendsInReverse()
	history := parseHistory(t, strings.Join(append(lines, `0 91-92 GET a → "never"`), "\n"))
	report := Check(history, checker.Options{StepBudget: 200, Witness: logged(hints)})
	_, _, proved := report.Window()
	if text := report.String(); report.Verdict != checker.Undecided || proved || !strings.Contains(text, `from the state a="6543210"`) || !strings.Contains(text, `GET a → "never"`) {
		t.Error(text)
	}
}

// An operation that was executed and rolled back does not invalidate the witness's other hints.
func TestHintsForUnknownOutcomesAreDroppedFirst(t *testing.T) {
	lines, hints := appendsInReverse()
	lines = append(lines, `7 91- DEL a → unknown`, `0 93-95 GET a → "6543210"`)
	hints[8], hints[9] = 92*time.Second, 94*time.Second
	report := Check(parseHistory(t, strings.Join(lines, "\n")), checker.Options{Witness: logged(hints)})
	if report.Verdict != checker.Legal || report.Steps > 40 {
		t.Errorf("%v after %d steps", &report, report.Steps)
	}
}

// A hint outside an operation's call and return is ignored.
func TestImpossibleHintsAreIgnored(t *testing.T) {
	history := parseHistory(t, `
		0 0-1 SET a 1 → OK
		1 2-3 GET a → "2"
		0 4-5 SET a 2 → OK
		1 6-7 GET a → "1"`)
	early, late := map[uint64]time.Duration{4: 2 * time.Second}, map[uint64]time.Duration{2: 6 * time.Second, 4: 2 * time.Second}
	for _, hints := range []map[uint64]time.Duration{nil, early, late} {
		if report := Check(history, checker.Options{Witness: logged(hints)}); report.Verdict != checker.Illegal {
			t.Errorf("with the witness %v: %v", hints, &report)
		}
	}
}

// An easy illegal partition is found before many steps are spent on a hard one that precedes it.
func TestEasyViolationIsFoundFirst(t *testing.T) {
	s := &simulation{clients: 8, operations: 400, keys: 1, lost: 60, choose: chooseBySeed(1)}
	history, _ := s.run()
	never := Operation{Args: []string{"GET", "{t}0"}, Call: time.Hour, Return: time.Hour, Reply: bulkReply("never written")}
	never.ID = 1 << 32
	history = append(history, never)
	never.ID, never.Args, never.Call = 1<<33, []string{"GET", "{t}other"}, time.Minute
	history = append(history, never)
	report := Check(history, checker.Options{})
	if report.Verdict != checker.Illegal || !slices.Equal(report.Keys, []string{"{t}other"}) || report.Steps < checker.DefaultStepBudget/64 || report.Steps > checker.DefaultStepBudget/16 {
		t.Errorf("%v after %d steps", &report, report.Steps)
	}
}

// An illegal partition takes precedence over an earlier undecided one.
func TestIllegalOutweighsUndecided(t *testing.T) {
	history := parseHistory(t, `
0 0-9 INCR a → 1
1 0-9 INCR a → 2
2 0-9 INCR a → 3
0 20-21 GET b → "x"`)
	if report := Check(history, checker.Options{StepBudget: 2}); report.Verdict != checker.Illegal || !slices.Equal(report.Keys, []string{"b"}) {
		t.Errorf("%v", &report)
	}
}

// A picture is drawn quickly even if unknown outcomes allow very many configurations.
func TestPictureWithManyUnknownOutcomes(t *testing.T) {
	var history []Operation
	for i := range 7 {
		history = append(history, Operation{ID: uint64(i), Client: i, Args: []string{"APPEND", "k", fmt.Sprint(i)}, Outcome: checker.Unknown})
	}
	history = append(history, Operation{ID: 7, Client: 7, Args: []string{"GET", "k"}, Call: 10, Return: 20, Reply: bulkReply("8")})
	r := Check(history, checker.Options{})
	var page strings.Builder
	begun := time.Now()
	if err := r.WriteHTML(&page); err != nil || page.Len() < 10_000 || time.Since(begun) > 30*time.Second {
		t.Errorf("%v, %d bytes in %v: %s", err, page.Len(), time.Since(begun), r.String())
	}
}

func TestHTML(t *testing.T) {
	report := Check(parseHistory(t, `
0 0-1 SET k old → OK
0 2-9 SET k new → OK
1 3-4 GET k → "new"
2 5-6 GET k → "old"`), checker.Options{})
	var page bytes.Buffer
	if err := report.WriteHTML(&page, checker.Note{Tag: "faults", At: 2 * time.Second, Until: 3 * time.Second, Text: "n2 crashes"}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"<html", `SET k new → OK`, "n2 crashes", `k=\u0026#34;new\u0026#34;`} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestInvalidHistoriesAreRejected(t *testing.T) {
	good := Operation{ID: 1, Args: []string{"GET", "k"}, Call: 1, Return: 2}
	for name, corrupt := range map[string]func(*Operation){
		"ID 1":        func(o *Operation) { o.ID = 1 },
		"return 0s":   func(o *Operation) { o.Return = 0 },
		"call -1ns":   func(o *Operation) { o.Call = -1 },
		"client -1":   func(o *Operation) { o.Client = -1 },
		"outcome 4":   func(o *Operation) { o.Outcome = checker.Applied + 1 },
		"no model":    func(o *Operation) { o.Args = []string{"PFADD", "k", "v"} },
		"arguments":   func(o *Operation) { o.Args = nil },
		"number of a": func(o *Operation) { o.Args = []string{"MSET", "k"} },
	} {
		bad := good
		bad.ID = 2
		corrupt(&bad)
		report := Check([]Operation{good, bad}, checker.Options{})
		if report.Err == nil || report.Verdict != checker.Undecided || !strings.Contains(report.String(), name) {
			t.Errorf("%s: %v", name, &report)
		}
	}
}

// An effect before its call means that the log belongs to another history.
func TestResolvePanicsOnEffectBeforeCall(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	Resolve([]Operation{{ID: 1, Call: 10, Outcome: checker.Unknown}}, logged(map[uint64]time.Duration{1: 5}))
}

func BenchmarkCheckResolved(b *testing.B) {
	s := &simulation{clients: 8, operations: 2000, keys: 8, lost: 30, choose: chooseBySeed(1)}
	history, applied := s.run()
	resolved := resolve(history, applied)
	for b.Loop() {
		if report := Check(resolved, checker.Options{}); report.Verdict != checker.Legal {
			b.Fatal(&report)
		}
	}
}
