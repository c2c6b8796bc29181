package aim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// After begins an input that waits for a mark, and Fault is the command that injects a fault.
const After, Fault = "after", "FAULT"

// AllPeers, as the peers of a FAULT, stands for all other hosts.
const AllPeers = "all"

const markedSuffix = "-marked"

// List has the inputs of a run that wait for a mark.
type List struct {
	env  *env.Env
	aims []aim
}

// NewList returns an empty list.
func NewList(e *env.Env) *List { return &List{env: e} }

// Unwrap returns the input that would take effect if args begins with After, and otherwise args.
func Unwrap(args []string) ([]string, error) {
	if args[0] != After {
		return args, nil
	}
	a, err := parse(args)
	if err != nil {
		return nil, err
	}
	return a.argsFor(1), nil
}

// aim is an input that waits for a mark.
type aim struct {
	host  string
	mark  marks.Mark
	delay time.Duration
	args  []string
	// hits is the mark's count when the input began to wait.
	hits uint64
}

// parse parses an input that starts with After.
func parse(args []string) (aim, error) {
	if len(args) < 5 {
		return aim{}, errors.New(After + " takes a mark, a delay, a node and a command")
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

// Add makes an input wait for its mark.
func (l *List) Add(host string, args []string) {
	a, _ := parse(args) // the plan has been validated
	a.host = host
	a.hits = l.env.Facts.Marks.Hits(a.mark)
	l.aims = append(l.aims, a)
}

// Fire schedules the inputs whose mark the node has hit in its latest step. Of several inputs
// that wait for one mark, only the first takes effect, and the others wait for the next hit. The
// clients' inputs and the operators' do not compete.
func (l *List) Fire(n *facts.Node) {
	for i := 0; i < len(l.aims); i++ {
		hits := l.env.Facts.Marks.Hits(l.aims[i].mark)
		if hits == l.aims[i].hits {
			continue
		}
		a := l.aims[i]
		l.aims = slices.Delete(l.aims, i, i+1)
		i--
		for j := range l.aims {
			if l.aims[j].mark == a.mark && l.aims[j].ofClient() == a.ofClient() {
				l.aims[j].hits = hits
			}
		}
		args, at := a.argsFor(l.env.Planned[n.Index].Number), l.env.Now()+a.delay
		switch {
		case at >= l.env.Chaos:
			l.env.RecordUnplayed(args, "its mark was hit too late")
		case args[1] == Fault:
			l.Inject(args, a.delay)
		default:
			l.env.Load(sim.Plan{Inputs: []sim.Input{{At: at, Host: a.host, Args: args}}})
		}
	}
}

// ParseFault returns the fault of a FAULT input. Its only host is the unresolved name.
func ParseFault(args []string) (sim.Fault, error) {
	if kind, _ := layout.CutNumber(args[0]); (kind != "shard" && !env.IsNodeName(args[0])) || len(args) < 3 {
		return sim.Fault{}, errors.New(Fault + " follows a node or a shard, and takes a kind of fault")
	}
	f, err := sim.ParseFault(fmt.Sprintf("0s %s hosts=%s %s", args[2], args[0], strings.Join(args[3:], " ")))
	if err == nil && (f.Kind == sim.FaultMove || f.Kind == sim.FaultWallJump) {
		// the checks need to know of these before the run
		err = errors.New(Fault + " neither moves nodes nor changes their wall clocks")
	}
	return f, err
}

// Inject schedules the fault of a FAULT input, and adds it to the plan for the checks. It does
// nothing if no node has the role, or if the fault is outside the fault model.
func (l *List) Inject(args []string, delay time.Duration) {
	f, _ := ParseFault(args) // the plan has been validated
	f.At = l.env.Now() + delay
	peers := f.Peers
	f.Hosts = nil
	kind, number := layout.CutNumber(args[0])
	shard, _ := l.env.ShardOf(number)
	named := l.env.IndexPreferring(args[0], func(index int) bool { return l.affects(&f, peers, index) })
	for i, host := range l.env.Hosts {
		if i == named || (kind == "shard" && slices.Contains(shard.Members, l.env.IDs[i])) {
			f.Hosts = append(f.Hosts, host.Name())
		} else if f.Kind.Network() {
			f.Peers = append(f.Peers, host.Name())
		}
	}
	if len(peers) > 0 {
		f.Peers = l.resolvePeers(peers, f.Hosts)
	}
	lacksPeers := len(peers) > 0 && peers[0] != AllPeers && len(f.Peers) == 0
	switch {
	case len(f.Hosts) == 0 || lacksPeers:
		l.env.RecordUnplayed(args[:3], "no node has that role")
	case l.env.Strict && named >= 0 && stopsProcess(f.Kind) && !l.env.Hosts[named].Up():
		l.env.RecordUnplayed(args[:3], "no running node has that role")
	case !l.env.Inject(f):
		l.env.RecordUnplayed(args[:3], "the fault is too late, or outside the fault model")
	}
}

func stopsProcess(kind sim.FaultKind) bool { return kind == sim.FaultKill || kind == sim.FaultCrash }

// affects reports whether a fault would change anything for a node now. It would not if the node
// is down, or has the same fault already.
func (l *List) affects(f *sim.Fault, peers []string, index int) bool {
	host := l.env.Hosts[index]
	if f.Kind == sim.FaultRestart {
		return !host.Up()
	}
	peers = l.resolvePeers(peers, []string{host.Name()})
	isSame := func(active sim.Fault) bool {
		hasSameEffect := active.Kind == f.Kind && active.Amount == f.Amount && slices.Equal(active.Peers, peers)
		return hasSameEffect && slices.Contains(active.Hosts, host.Name())
	}
	return host.Up() && !slices.ContainsFunc(l.env.Facts.Oracle.Active(l.env.Now()), isSame)
}

// resolvePeers returns the hosts that the names stand for now, apart from the struck ones.
func (l *List) resolvePeers(names, struck []string) (peers []string) {
	for _, name := range names {
		if i := l.env.IndexOf(name); i >= 0 {
			name = l.env.Hosts[i].Name()
		}
		if l.env.World.Host(name) != nil && !slices.Contains(struck, name) {
			peers = append(peers, name)
		}
	}
	return peers
}

// Waiting returns a sentence for each input whose mark no node has hit.
func (l *List) Waiting() (all []string) {
	for _, a := range l.aims {
		all = append(all, fmt.Sprintf("%q: no node has hit the mark %v", strings.Join(a.args, " "), a.mark))
	}
	return all
}
