package client

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// scripted is a fake node that answers with a function.
type scripted struct {
	bus    transport.Bus
	parser map[transport.StreamID]*resp.Parser
	buffer map[transport.StreamID][]byte
	answer func(args []string) (reply string, hangUp bool)
}

func (s *scripted) NextDeadline() time.Duration { return sim.Never }

func (s *scripted) Handle(e sim.Event) {
	if e.Kind != sim.EventStreamData {
		return
	}
	if s.parser[e.Stream] == nil {
		s.parser[e.Stream] = &resp.Parser{}
	}
	s.buffer[e.Stream] = append(s.buffer[e.Stream], e.Data...)
	for {
		args, size, err := s.parser[e.Stream].Next(s.buffer[e.Stream])
		if err != nil {
			panic(err)
		}
		if size == 0 {
			return
		}
		words := make([]string, len(args))
		for i := range args {
			words[i] = string(args[i])
		}
		s.buffer[e.Stream] = append([]byte(nil), s.buffer[e.Stream][size:]...)
		reply, hangUp := s.answer(words)
		s.bus.SendStream(e.Stream, []byte(reply))
		if hangUp {
			s.bus.CloseStream(e.Stream)
			return
		}
	}
}

// clientWorld runs one client against scripted nodes. The log has the commands that the nodes
// received, except HELLO.
func clientWorld(t *testing.T, inputs [][]string, answers ...func(args []string) (string, bool)) (c *Group, log *[]string) {
	t.Helper()
	return styledWorld(t, StyleGoRedis, inputs, answers...)
}

// styledWorld is clientWorld with the given client style.
func styledWorld(t *testing.T, style Style, inputs [][]string, answers ...func(args []string) (string, bool)) (c *Group, log *[]string) {
	t.Helper()
	log = new([]string)
	// with an operator, slots may move
	var servers []sim.ProgramFunc
	for i, answer := range answers {
		servers = append(servers, func(h *sim.Host) sim.Process {
			return &scripted{
				bus: h.Listen(layout.ClientPort), parser: map[transport.StreamID]*resp.Parser{}, buffer: map[transport.StreamID][]byte{},
				answer: func(args []string) (string, bool) {
					if args[0] == "HELLO" {
						return "+OK\r\n", false
					}
					*log = append(*log, fmt.Sprintf("%d: %s", i+1, strings.Join(args, " ")))
					return answer(args)
				},
			}
		})
	}
	var plan sim.Plan
	for i, args := range inputs {
		plan.Inputs = append(plan.Inputs, sim.Input{At: time.Second + time.Duration(i), Host: workload.ClientName(1), Args: args})
	}
	configs := []Config{{Number: 1, Depth: 1, Cache: CacheRight, Style: style}}
	return fakeRun(t, 1, configs, plan, servers...), log
}

const slotOfFoo = 12182

func expectLog(t *testing.T, log *[]string, want ...string) {
	t.Helper()
	if got := strings.Join(*log, "\n"); got != strings.Join(want, "\n") {
		t.Errorf("nodes were asked\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestClientFollowsAskForOneCommand(t *testing.T) {
	asked := false
	c, log := clientWorld(t, [][]string{{"GET", "foo"}, {"GET", "foo"}},
		func([]string) (string, bool) {
			if asked {
				return "$3\r\nold\r\n", false
			}
			asked = true
			return fmt.Sprintf("-ASK %d 10.0.0.2:7000\r\n", slotOfFoo), false
		},
		func(args []string) (string, bool) {
			if args[0] == "ASKING" {
				return "+OK\r\n", false
			}
			return "$3\r\nnew\r\n", false
		})
	expectLog(t, log, "1: GET foo", "2: ASKING", "2: GET foo", "1: GET foo")
	if got := c.History.Operations[0].Reply.Text + c.History.Operations[1].Reply.Text; got != "newold" || c.History.asked != 1 {
		t.Errorf("replies %q, %d times asked", got, c.History.asked)
	}
}

func TestClientFollowsMovedAndRemembers(t *testing.T) {
	c, log := clientWorld(t, [][]string{{"GET", "foo"}, {"GET", "foo"}},
		func(args []string) (string, bool) {
			return fmt.Sprintf("-MOVED %d 10.0.0.2:7000\r\n", slotOfFoo), false
		},
		func(args []string) (string, bool) {
			if args[0] == "CLUSTER" {
				return "*1\r\n*3\r\n:0\r\n:16383\r\n*4\r\n$8\r\n10.0.0.2\r\n:7000\r\n$2\r\nid\r\n*0\r\n", false
			}
			return "$3\r\nnew\r\n", false
		})
	expectLog(t, log, "1: GET foo", "2: CLUSTER SLOTS", "2: GET foo", "2: GET foo")
	if c.History.moved != 1 || !c.History.Operations[0].Attempts[0].Harmless || c.History.Operations[0].Attempts[1].Harmless {
		t.Errorf("%d times moved, attempts %+v", c.History.moved, c.History.Operations[0].Attempts)
	}
}

// The keys of SORT depend on its options. The client must still find their slot in its map.
func TestClientRoutesSortByItsSlot(t *testing.T) {
	empty := func([]string) (string, bool) { return "*0\r\n", false }
	c, log := clientWorld(t, slices.Repeat([][]string{{"SORT", "foo", "ALPHA"}}, 8), empty, empty, empty)
	expectLog(t, log, slices.Repeat([]string{"1: SORT foo ALPHA"}, 8)...)
	if got := SlotOf(c.History.Operations[0]); got != slotOfFoo {
		t.Errorf("the operation has the slot %v", got)
	}
}

// Either node answers the first GET with ASK. The client's style decides where the second goes.
func TestClientsWithoutAMap(t *testing.T) {
	for style, stays := range map[Style]bool{StyleRedisCLI: true, StyleNaive: false} {
		asked := false
		node := func(other int) func([]string) (string, bool) {
			return func(args []string) (string, bool) {
				if args[0] == "GET" && !asked {
					asked = true
					return fmt.Sprintf("-ASK %d 10.0.0.%d:7000\r\n", slotOfFoo, other), false
				}
				return "+OK\r\n", false
			}
		}
		_, log := styledWorld(t, style, [][]string{{"GET", "foo"}, {"GET", "foo"}}, node(2), node(1))
		if got := *log; len(got) != 4 || got[0] == got[2] || (got[3] == got[2]) != stays {
			t.Errorf("%s: nodes were asked %q", StyleNames[style], got)
		}
	}
}

func TestClientNeverRepeatsAWriteOfUnknownOutcome(t *testing.T) {
	hang := func([]string) (string, bool) { return "", true }
	c, log := clientWorld(t, [][]string{{"SET", "foo", "1"}}, hang)
	expectLog(t, log, "1: SET foo 1")
	if got := c.History.Operations[0].Outcome; got != Unknown {
		t.Errorf("outcome %v", got)
	}
}

func TestClientRepeatsReadsAndRefusals(t *testing.T) {
	attempts := 0
	c, log := clientWorld(t, [][]string{{"GET", "foo"}, {"SET", "foo", "1"}}, func(args []string) (string, bool) {
		attempts++
		switch attempts {
		case 1:
			return "", true
		case 2:
			return "$-1\r\n", false
		case 3:
			return "-CLUSTERDOWN The cluster is down\r\n", false
		}
		return "+OK\r\n", false
	})
	expectLog(t, log, "1: GET foo", "1: GET foo", "1: SET foo 1", "1: SET foo 1")
	for _, op := range c.History.Operations {
		if op.Outcome != Answered {
			t.Errorf("%v: outcome %v", op.Args, op.Outcome)
		}
	}
}

// The cached owner's address may now belong to a node outside the cluster.
func TestClientLeavesANodeThatServesNoSlots(t *testing.T) {
	c, log := clientWorld(t, [][]string{{"GET", "foo"}, {"GET", "foo"}},
		func([]string) (string, bool) { return "-CLUSTERDOWN Hash slot not served\r\n", false },
		func([]string) (string, bool) { return "$3\r\nnew\r\n", false })
	for _, op := range c.History.Operations {
		if op.Outcome != Answered {
			t.Errorf("%v: outcome %v; nodes were asked %q", op.Args, op.Outcome, *log)
		}
	}
}

func TestClientGivesUpOnARedirectLoop(t *testing.T) {
	loop := func(to int) func([]string) (string, bool) {
		return func(args []string) (string, bool) {
			if args[0] == "CLUSTER" {
				return "-CLUSTERDOWN The cluster is down\r\n", false
			}
			return fmt.Sprintf("-MOVED %d 10.0.0.%d:7000\r\n", slotOfFoo, to), false
		}
	}
	c, log := clientWorld(t, [][]string{{"SET", "foo", "1"}}, loop(2), loop(1))
	if got := c.History.Operations[0].Outcome; got != Refused {
		t.Errorf("outcome %v", got)
	}
	if len(*log) > 2*(maxRedirects+1)*(maxRetries+1) {
		t.Errorf("%d commands in a loop", len(*log))
	}
}

func TestClientTimesOut(t *testing.T) {
	silent := func([]string) (string, bool) { return "", false }
	c, _ := clientWorld(t, [][]string{{"SET", "foo", "1"}}, silent)
	op := c.History.Operations[0]
	if op.Outcome != Unknown || op.Return-op.Call < ReplyTimeout {
		t.Errorf("outcome %v after %v", op.Outcome, op.Return-op.Call)
	}
}

func TestSlotCacheRefusesWhatClientsCannotRead(t *testing.T) {
	source := netip.MustParseAddrPort("10.0.0.9:7000")
	var cache slotCache
	good := "*1\r\n*3\r\n:5\r\n:6\r\n*4\r\n$-1\r\n:7000\r\n$2\r\nid\r\n*0\r\n"
	value, _, err := resp.ReadValue([]byte(good), resp.ReplyLimits{})
	if err != nil || !cache.load(&value, source) {
		t.Fatal("a good reply is refused")
	}
	if owner, ok := cache.owner(5); !ok || owner != source {
		t.Errorf("a null endpoint should mean the queried host, got %v", owner)
	}
	for _, bad := range []string{
		"+OK\r\n", "*1\r\n:1\r\n", "*1\r\n*2\r\n:5\r\n:6\r\n", "*1\r\n*3\r\n:6\r\n:5\r\n*4\r\n$-1\r\n:7000\r\n$2\r\nid\r\n*0\r\n",
		"*1\r\n*3\r\n:5\r\n:16384\r\n*4\r\n$-1\r\n:7000\r\n$2\r\nid\r\n*0\r\n",
		"*1\r\n*3\r\n:5\r\n:6\r\n*4\r\n$1\r\nx\r\n:7000\r\n$2\r\nid\r\n*0\r\n",
	} {
		value, _, err := resp.ReadValue([]byte(bad), resp.ReplyLimits{})
		if err != nil || cache.load(&value, source) {
			t.Errorf("%q is accepted", bad)
		}
	}
	if _, ok := cache.owner(slots.Slot(5)); !ok {
		t.Error("a reply that was refused changed the cache")
	}
}

func TestSizedValues(t *testing.T) {
	if got := sized(strings.Fields("7 SET k abc")); len(got) != 3 || got[2] != "abcabca" {
		t.Errorf("got %q", got)
	}
}

func TestRedirectsAreCountedInARow(t *testing.T) {
	movedTo := func(node int) func([]string) (string, bool) {
		return func([]string) (string, bool) {
			return fmt.Sprintf("-MOVED %d 10.0.0.%d:7000\r\n", slotOfFoo, node), false
		}
	}
	g, _ := clientWorld(t, nil, movedTo(2), movedTo(3), func([]string) (string, bool) { return "$-1\r\n", false })
	var counts []int
	g.env.Facts.Redirected.Subscribe(func(r facts.Redirect) { counts = append(counts, r.InARow) })
	g.env.Load(sim.Plan{Inputs: []sim.Input{{At: g.env.Now(), Host: workload.ClientName(1), Args: []string{"GET", "foo"}}}})
	g.env.World.Run(g.env.Now() + time.Second)
	if !slices.Equal(counts, []int{1, 2}) {
		t.Errorf("the redirects have the counts %v", counts)
	}
}
