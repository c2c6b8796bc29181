package compose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// newNode returns a reference that plays a node, and so keeps its keys between operations.
func newNode() *Reference {
	node := NewReference(Databases)
	node.load(&Operation{}, &Execution{Protocol: 2})
	return node
}

func (r *Reference) execute(o *Operation, wall int64) *Execution {
	e := &Execution{Before: r.server.data.Select(o.Names()), Wall: wall, Protocol: r.context.Session.Protocol}
	r.context.Wall, r.context.Session.Database = wall, o.Database
	for _, args := range o.Commands {
		e.Results = append(e.Results, Result{Reply: r.run(args...)})
	}
	e.After = r.server.data.Select(o.Names())
	return e
}

func mustParse(t *testing.T, words []string) *Operation {
	t.Helper()
	o, err := Parse(words)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// The reference and the model accept whatever a correct node does, and the grammar makes the
// options succeed.
func TestGrammarReachesTheOptionsAndPassesTheJudges(t *testing.T) {
	judge, produced := NewReference(Databases), map[string]bool{}
	for seed := range uint64(longtest.Pick(40, 150)) {
		node, grammar, values := newNode(), New(random.New(seed)), 0
		grammar.Standalone, grammar.Largest = true, 3000
		if seed%2 == 0 {
			grammar.Narrow()
		}
		moment := Moment{Tag: "{t0}", OtherTag: "{t1}", Value: func() string { values++; return "1." + strconv.Itoa(values) + "," }}
		for ; moment.At < 5*time.Second; moment.At += 51 * time.Millisecond {
			words, _, _ := grammar.Draw(moment)
			o := mustParse(t, words)
			node.useProtocol(2 + int(seed/2%2))
			if o.Script != NoScript {
				node.useProtocol(2)
			}
			e := node.execute(o, epoch+moment.At.Milliseconds())
			if err := judge.Judge(o, e); err != nil {
				t.Errorf("seed %d: %.700v", seed, err)
			}
			for _, feature := range o.Features(e.Results) {
				produced[feature] = true
			}
		}
	}
	// A few may be missing by chance. The gaps of a sweep name those that are always missing.
	if missing := slices.DeleteFunc(Features(), func(feature string) bool { return produced[feature] }); len(missing) > 30 {
		t.Errorf("never produced: %v", missing)
	}
	t.Logf("%d features; the model has judged %d of %d commands", len(Features()), judge.Modelled, judge.Judged)
}

func TestJudgeFindsWrongRepliesAndEffects(t *testing.T) {
	o := mustParse(t, strings.Fields("compose multi db=4 ; ZADD {t}~a 1.5 e0 ; ZUNIONSTORE {t}~b 1 {t}~a ; SADD {t}~c e0 e1 ; SPOP {t}~c"))
	for want, spoil := range map[string]func(*Execution){
		"a single instance replies": func(e *Execution) { e.Results[1].Reply.Int++ },
		`left key "@4/{t}~b"`:       func(e *Execution) { delete(e.After, "@4/{t}~b") },
		`left key "@4/{t}~a"`:       func(e *Execution) { e.After["@4/{t}~a"].ExpireAt = 2 * epoch },
		"of which the set had 0":    func(e *Execution) { e.Results[3].Reply.Text = "e2" },
	} {
		e := newNode().execute(o, epoch)
		spoil(e)
		if err := NewReference(Databases).Judge(o, e); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// A bug in a command's code is in the node and in the reference alike.
func TestModelFindsWhatTheReferenceCannot(t *testing.T) {
	o, node := mustParse(t, strings.Fields("compose ; APPEND {t}~a abc")), newNode()
	reply := node.execute(o, epoch).Results[0].Reply
	if err := node.askModel(o, o.Commands[0], model.Contents{}, reply); err != nil {
		t.Fatal(err)
	}
	node.execute(o, epoch)
	if node.askModel(o, o.Commands[0], model.Contents{}, reply) == nil {
		t.Error("the model accepts an APPEND that has appended twice")
	}
}

func TestModelJudgesTheTTLsOfFields(t *testing.T) {
	for change, legal := range map[string]bool{
		"HLEN {t}~a": true, "HPERSIST {t}~a FIELDS 1 f": false, "HPEXPIRE {t}~a 60 FIELDS 1 f": false,
	} {
		o, node := mustParse(t, strings.Fields("compose multi ; HSETEX {t}~a PX 50 FIELDS 1 f 1 ; HDEL {t}~a g")), newNode()
		e := node.execute(o, epoch)
		node.run(strings.Fields(change)...)
		if err := node.askModel(o, o.Commands[1], e.After, e.Results[1].Reply); (err == nil) != legal {
			t.Errorf("after an unseen %s: %v", change, err)
		}
	}
}

// Each case has a command, and what else the reference does as if that command had.
func TestLawsAndOtherSpellingsFindWrongEffects(t *testing.T) {
	for story, want := range map[string]string{
		"HINCRBYFLOAT {t}~h f 1 | HLEN {t}~h":                          "",
		"HINCRBYFLOAT {t}~h f 1 | HPERSIST {t}~h FIELDS 1 f":           "keeps the TTL of a field",
		"GEOADD {t}~z 1 1 m | PERSIST {t}~z":                           "keeps the TTL of a key",
		"HINCRBYFLOAT {t}~h f x | DEL {t}~h":                           "fails has no effect",
		"ZUNIONSTORE {t}~h 1 {t}~z | DEL {t}~z":                        "only the keys that it writes",
		"ZUNIONSTORE {t}~h 1 {t}~z | PEXPIRE {t}~h 50":                 "loses its TTL",
		"ZINTERSTORE {t}~h 1 {t}~x | SET {t}~h 1":                      "exists if the result is not empty",
		"COPY {t}~z {t}~h REPLACE | PERSIST {t}~h":                     "must leave",
		"HGETEX {t}~h PX 70 FIELDS 1 f | HPEXPIRE {t}~h 60 FIELDS 1 f": "the model of commands disagrees",
		"EXPIREAT {t}~z 1767225700 | PERSIST {t}~z":                    "the model of commands disagrees",
	} {
		command, extra, _ := strings.Cut(story, " | ")
		node, o := newNode(), mustParse(t, strings.Fields("compose ; "+command))
		const fill = "compose multi ; HSETEX {t}~h PX 50 FIELDS 1 f 1 ; ZADD {t}~z 1 a ; PEXPIRE {t}~z 50"
		node.execute(mustParse(t, strings.Fields(fill)), epoch)
		e := node.execute(o, epoch)
		node.run(strings.Fields(extra)...)
		reply := e.Results[0].Reply
		err := cmp.Or(node.checkLaws(o, o.Commands[0], e.Before, reply), node.askModel(o, o.Commands[0], e.Before, reply))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", story, err, want)
		}
	}
}

func TestSamplesAndDumpsAreComparedWithTheKey(t *testing.T) {
	for _, read := range []string{"SRANDMEMBER {t}~a", "SSCAN {t}~a 0", "DUMP {t}~a"} {
		with := func(member string) *Operation {
			return mustParse(t, strings.Fields("compose multi ; SADD {t}~a "+member+" ; "+read))
		}
		e := newNode().execute(with("a"), epoch)
		e.Results[1] = newNode().execute(with("b"), epoch).Results[1]
		if NewReference(Databases).Judge(with("a"), e) == nil {
			t.Errorf("%s may show another set", read)
		}
	}
}

func TestRefusalAfterAWriteIsFound(t *testing.T) {
	results := []Result{{}, {Reply: linearizability.Reply{Kind: linearizability.Error, Text: "OOM"}, Refused: true}}
	for input, whole := range map[string]bool{
		"script ; GET {t}~a ; INCR {t}~a": true, "script ; DEL {t}~a ; INCR {t}~b": false,
		"undeclared ; DEL {t}~a ; INCR {t}~b": true, "undeclared ; DEL {t}~a ; INCR {t}~a": false,
	} {
		if err := checkWhole(mustParse(t, strings.Fields("compose "+input)), results); (err == nil) != whole {
			t.Errorf("%s: %v", input, err)
		}
	}
}

func TestParseRefusesWhatCannotBeJudged(t *testing.T) {
	for _, input := range []string{
		"compose", "compose ; PING", "compose ; GET s0", "compose ; GET", "compose db=1 multi ; GET {t}~a",
		"compose ; BLPOP {t}~a 0", "compose replica ; DEL {t}~a", "compose ; GET {t}~a ; GET {t}~a",
		"compose watch={t}~a,1ms ; GET {t}~a", "compose multi watch={t}~a ; GET {t}~a", "compose multi watch=s0,1ms ; GET {t}~a",
	} {
		if _, err := Parse(strings.Fields(input)); err == nil {
			t.Errorf("%q is accepted", input)
		}
	}
}
