package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// A fault at a random time rarely hits a window of a few milliseconds. An operator's input can
// therefore wait until a node hits a mark, and take effect after a delay. The suffix "-marked" then
// stands for that node's number:
//
//	2s input operator-1 after migration-frozen 3ms node-marked FAULT crash for=100ms
//	2s input operator-1 after migration-begun 1ms replica-marked CLUSTER FAILOVER
//
// So can a client's input:
//
//	2s input client-1 after migration-frozen 0s flush s0
//
// FAULT injects a fault at once, without waiting for the operator's earlier commands. It takes any
// name of a node (see env.Env.IndexOf), or "shard-3" for all members of node-3's shard, and continues like
// a fault's line in a plan. A network fault separates those nodes from the other nodes, but not
// from clients.
const (
	afterWord    = "after"
	markedSuffix = "-marked"
	faultCommand = "FAULT"
)

// aim is an input that waits for a mark.
type aim struct {
	host  string
	mark  marks.Mark
	delay time.Duration
	args  []string
	// hits is the mark's count when the input began to wait.
	hits uint64
}

// parseAim parses an input that starts with afterWord.
func parseAim(args []string) (aim, error) {
	if len(args) < 5 {
		return aim{}, errors.New(afterWord + " takes a mark, a delay, a node and a command")
	}
	mark := slices.Index(marks.Names(), args[1])
	if mark < 0 {
		return aim{}, fmt.Errorf("there is no mark %q", args[1])
	}
	delay, err := time.ParseDuration(args[2])
	if err != nil || delay < 0 || delay > time.Hour {
		return aim{}, fmt.Errorf("%q is not a delay of at most an hour", args[2])
	}
	return aim{mark: marks.Mark(mark), delay: delay, args: args[3:]}, nil
}

func (a *aim) ofClient() bool { return strings.HasPrefix(a.host, "client-") }

// argsFor returns the input that takes effect if the node with this number hits the mark.
func (a *aim) argsFor(number int) []string {
	args := slices.Clone(a.args)
	for i, arg := range args {
		if role, ok := strings.CutSuffix(arg, markedSuffix); ok {
			args[i] = role + "-" + strconv.Itoa(number)
		}
	}
	return args
}

// addAim makes an input wait for its mark.
func (c *Cluster) addAim(host string, args []string) {
	a, _ := parseAim(args) // validatePlan has checked it
	a.host = host
	a.hits = c.facts.Marks.Hits(a.mark)
	c.aims = append(c.aims, a)
}

// fireAims schedules the inputs whose mark the node has hit in its latest step. Of several inputs
// that wait for one mark, only the first takes effect, and the others wait for the next hit. The
// clients' inputs and the operators' do not compete.
func (c *Cluster) fireAims(n *facts.Node) {
	for i := 0; i < len(c.aims); i++ {
		hits := c.facts.Marks.Hits(c.aims[i].mark)
		if hits == c.aims[i].hits {
			continue
		}
		a := c.aims[i]
		c.aims = slices.Delete(c.aims, i, i+1)
		i--
		for j := range c.aims {
			if c.aims[j].mark == a.mark && c.aims[j].ofClient() == a.ofClient() {
				c.aims[j].hits = hits
			}
		}
		args, at := a.argsFor(c.Config.Nodes[n.Index].Number), c.World.Now()+a.delay
		switch {
		case at >= c.env.Chaos:
		case args[1] == faultCommand:
			c.inject(args, a.delay)
		default:
			c.env.Load(sim.Plan{Inputs: []sim.Input{{At: at, Host: a.host, Args: args}}})
		}
	}
}

// parseFaultInput returns the fault of a FAULT input. Its only host is the unresolved name.
func parseFaultInput(args []string) (sim.Fault, error) {
	if kind, _ := layout.CutNumber(args[0]); (kind != "shard" && !env.IsNodeName(args[0])) || len(args) < 3 {
		return sim.Fault{}, errors.New(faultCommand + " follows a node or a shard, and takes a kind of fault")
	}
	f, err := sim.ParseFault(fmt.Sprintf("0s %s hosts=%s %s", args[2], args[0], strings.Join(args[3:], " ")))
	if err == nil && (len(f.Peers) > 0 || f.Kind == sim.FaultMove || f.Kind == sim.FaultWallJump) {
		// the checks need to know of these before the run
		err = errors.New(faultCommand + " takes no peers, and neither moves nodes nor changes their wall clocks")
	}
	return f, err
}

// inject schedules the fault of a FAULT input, and adds it to the plan for the checks. It does
// nothing if no node has the role, or if the fault is outside the fault model.
func (c *Cluster) inject(args []string, delay time.Duration) {
	f, _ := parseFaultInput(args) // validatePlan has checked it
	f.At = c.World.Now() + delay
	f.Hosts = nil
	kind, number := layout.CutNumber(args[0])
	shard, _ := c.env.ShardOf(number)
	named := c.env.IndexOf(args[0])
	for i, host := range c.env.Hosts {
		if i == named || (kind == "shard" && slices.Contains(shard.Members, c.env.IDs[i])) {
			f.Hosts = append(f.Hosts, host.Name())
		} else if f.Kind.Network() {
			f.Peers = append(f.Peers, host.Name())
		}
	}
	c.env.Inject(f)
}
