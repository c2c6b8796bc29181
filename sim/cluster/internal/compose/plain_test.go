package compose

import (
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/linearizability"
)

type countingServer struct {
	*server
	mutations int
}

func (s *countingServer) Apply(mutation *keyspace.Mutation) {
	s.mutations++
	s.server.Apply(mutation)
}

// The checker accepts what a correct node replies to plain commands, errors included, and a reply
// that it takes for proof of a write comes with a mutation.
func TestPlainCommandsPassTheLinearizabilityCheck(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(longtest.Pick(100, 600)) {
		node, grammar, values := newNode(), New(random.New(seed)), 0
		counter := &countingServer{server: &node.server}
		node.context.Server = counter
		if seed%3 == 0 {
			grammar.Narrow()
		}
		group := []string{"hash", "set", "list", "sorted-set", "stream"}[seed%5]
		node.useProtocol(2 + int(seed%2))
		moment := Moment{Value: func() string { values++; return "1." + strconv.Itoa(values) + "," }}
		var history []linearizability.Operation
		var wrote []bool
		for ; moment.At < 3*time.Second; moment.At += 31 * time.Millisecond {
			args := grammar.Plain(moment, group, []string{"{t}~a", "{t}~a", "{t}~b"})
			drawn[args[0]] = true
			node.context.Wall = epoch + moment.At.Milliseconds()
			before := counter.mutations
			history = append(history, linearizability.Operation{
				ID: uint64(len(history)), Args: args, Call: moment.At, Return: moment.At + 1,
				Outcome: linearizability.OK, Reply: node.run(args...),
			})
			wrote = append(wrote, counter.mutations > before)
		}
		for _, op := range linearizability.Unlogged(history, func(id uint64) (time.Duration, bool) { return 0, wrote[id] }) {
			t.Errorf("seed %d: %.40q got %.200v without a mutation", seed, op.Args, op.Reply)
		}
		isLegal := func(end int) bool {
			return linearizability.Check(history[:end], linearizability.Options{}).Verdict == linearizability.Legal
		}
		for end := 1; !isLegal(len(history)); end++ {
			if op := history[end-1]; !isLegal(end) {
				t.Errorf("seed %d: the model disagrees on %.40q, which got %.200v", seed, op.Args, op.Reply)
				break
			}
		}
	}
	if len(drawn) < 70 {
		t.Errorf("only %d commands: %v", len(drawn), slices.Sorted(maps.Keys(drawn)))
	}
}

func TestModelJudgesConsumerGroups(t *testing.T) {
	const key = "{t}~a"
	for _, unseen := range [][]string{{"XLEN", key}, {"XACK", key, "g", "1-1"}, {"XGROUP", "SETID", key, "g", "0"}} {
		node, o := newNode(), &Operation{Commands: [][]string{{"XADD", key, "1-2", "f", "v"}}}
		node.run("XADD", key, "1-1", "f", "v")
		node.run("XGROUP", "CREATE", key, "g", "0")
		node.run("XREADGROUP", "GROUP", "g", "c1", "STREAMS", key, ">")
		before := node.live()
		reply := node.run(o.Commands[0]...)
		node.run(unseen...)
		if err := node.askModel(o, o.Commands[0], before, reply); (err == nil) != (unseen[0] == "XLEN") {
			t.Errorf("after an unseen %v: %v", unseen, err)
		}
	}
}
