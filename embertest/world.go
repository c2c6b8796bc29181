package embertest

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/bare"
	"github.com/ember-cluster/ember/transport/netsim"
)

// blueprint has what it takes to build the same world again.
type blueprint struct {
	options Options
	node    *config.Config
	// began is the application's time at virtual time 0.
	began time.Time
}

// simulatedDefaults makes a power loss keep all acknowledged writes, so that only Options.Async can
// lose one.
var simulatedDefaults = map[string]string{"appendfsync": "always"}

// Hosts that every simulation has. The operator's commands come from adminHost.
const (
	appHost   = "app"
	adminHost = "embertest"
)

// world is the deterministic side of a simulation: the nodes, the network, and a gateway for each
// machine of the application. It changes only by running and by actions, so a log of the actions
// replays it without the application.
type world struct {
	*sim.World
	// release frees the resources of the nodes, after which the world must not run.
	release func()
	// nodes has the host names of the nodes, and addrs their client addresses.
	nodes, addrs []string
	oneShard     bool
	// clients has the host names of the application's machines.
	clients []string
	// crashable has those of the clients that may crash.
	crashable   []string
	application application

	// repliesToLose has the command names from LoseReply, in upper case.
	repliesToLose []string
	chaos         chaos
	// wallAhead is the sum of all calls to FastForward.
	wallAhead time.Duration

	// requests and notes are the material of the timeline. Notes of faults that Chaos has scheduled
	// may lie in the future.
	requests []*request
	notes    []note
}

// An application returns the process of one of its machines, at each boot.
type application func(w *world, h *sim.Host) sim.Process

// An action changes a world from outside. It must depend on nothing else that can change.
type action func(*world) error

// build returns a new world. It uses only Observe and Until of run. The caller must call
// the world's release.
func (b *blueprint) build(application application, run sim.Config) (*world, error) {
	w := &world{oneShard: b.options.shards() == 1, application: application}
	w.World = sim.New(sim.Config{
		Seed: b.options.Seed, Network: netsim.DefaultProfile(), Window: -1, Observe: run.Observe, Until: run.Until,
	})
	addresses, end, err := bare.Start(w.World, bare.Config{
		Nodes: b.options.nodes(), Shards: b.options.shards(), Databases: b.node.Databases(),
		// The nodes' wall clocks must match the application's, which may send absolute expiry times.
		WallOffset: b.began.Sub(time.UnixMilli(w.Epoch())),
		Settings:   b.node.Settings, Customize: b.customize,
	})
	if err != nil {
		return nil, err
	}
	w.release = end
	for i, host := range w.Hosts() {
		w.nodes = append(w.nodes, host.Name())
		w.addrs = append(w.addrs, addresses[i].String())
	}
	w.addMachine(adminHost)
	return w, w.addClient(appHost)
}

// worldEpoch returns what a host's wall clock shows at virtual time 0.
func worldEpoch() time.Time { return time.UnixMilli(sim.New(sim.Config{}).Epoch()) }

// customize gives a simulated node the options that a real one would have.
func (b *blueprint) customize(options *core.Options) {
	settings := options.Settings
	options.Users = b.node.NewUsers()
	options.RequireFullCoverage, options.AllowReadsWhenDown = settings.FullCoverage, settings.ReadsWhenDown
	options.Replication = b.node.Replication()
	options.Parameters = b.node.Parameters(options.Announce.ClientPort, options.Announce.BusPort)
	options.ScriptSlice = 0
	if b.node.Names.Any() {
		options.Names = &b.node.Names
	}
}

// addClient adds a machine of the application, unless it exists.
func (w *world) addClient(name string) error {
	if slices.Contains(w.clients, name) {
		return nil
	}
	if (sim.Fault{Kind: sim.FaultPause, Hosts: []string{name}}).Check() != nil || w.Host(name) != nil {
		return fmt.Errorf("the host name %q is invalid or reserved", name)
	}
	w.addMachine(name)
	w.clients = append(w.clients, name)
	return nil
}

func (w *world) addMachine(name string) {
	number := len(w.Hosts()) - len(w.nodes) + 1
	address := netip.AddrFrom4([4]byte{10, 9, byte(number >> 8), byte(number)})
	program := sim.ProgramFunc(func(h *sim.Host) sim.Process { return w.application(w, h) })
	w.AddHost(name, program, sim.HostOptions{Address: address, RestartDelay: time.Second})
}

// hostName replaces the addresses of nodes in text with their host names.
func (w *world) hostName(text string) string {
	for i, addr := range w.addrs {
		text = strings.ReplaceAll(text, addr, w.nodes[i])
	}
	return text
}

// inject schedules a fault and adds it to the timeline.
func (w *world) inject(f sim.Fault) error {
	if f.Kind == sim.FaultMove {
		return fmt.Errorf("the fault %v is not supported, because a node is named by its address", f.Kind)
	}
	for _, host := range f.Hosts {
		if f.Kind.Down() && w.Host(host) != nil && !slices.Contains(w.nodes, host) && !slices.Contains(w.crashable, host) {
			return fmt.Errorf("the fault %v can affect only nodes, not %s, unless Boot has started it", f.Kind, host)
		}
	}
	if err := w.Load(sim.Plan{Faults: []sim.Fault{f}}); err != nil {
		return err
	}
	_, text, _ := strings.Cut(f.String(), " ")
	w.notes = append(w.notes, note{f.At, "fault: " + text})
	return nil
}

// isolate partitions a host from the other nodes.
func (w *world) isolate(host string, d time.Duration) error {
	peers := w.otherNodes(host)
	if len(peers) == 0 {
		return fmt.Errorf("%s is the only node", host)
	}
	return w.inject(sim.Fault{At: w.Now(), For: d, Kind: sim.FaultPartition, Hosts: []string{host}, Peers: peers})
}

func (w *world) otherNodes(hosts ...string) []string {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(node string) bool { return slices.Contains(hosts, node) })
}

func (w *world) advanceWall(d time.Duration) error {
	if err := w.jumpWall(d); err != nil {
		return err
	}
	w.wallAhead += d
	w.note(fmt.Sprint("the nodes' wall clocks advance by ", d))
	return nil
}

// jumpWall advances the nodes' wall clocks until the world is healed.
func (w *world) jumpWall(d time.Duration) error {
	// The amount of one fault is limited to about nine years.
	const longest = 5 * 365 * 24 * time.Hour
	for ; d > 0; d -= longest {
		if err := w.Apply(sim.Fault{Kind: sim.FaultWallJump, Hosts: w.nodes, Amount: int64(min(d, longest))}); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) heal() error {
	w.Heal()
	w.repliesToLose = nil
	w.chaos.end(w.Now())
	w.notes = slices.DeleteFunc(w.notes, func(n note) bool { return n.at > w.Now() })
	w.note("all faults end")
	return w.jumpWall(w.wallAhead)
}

func (w *world) note(text string) { w.notes = append(w.notes, note{w.Now(), text}) }

// losesReply reports whether the successful reply to a request is to be dropped.
func (w *world) losesReply(r *request) bool {
	if i := slices.Index(w.repliesToLose, r.name); i >= 0 {
		w.repliesToLose = slices.Delete(w.repliesToLose, i, i+1)
		return true
	}
	return !r.housekeeping() && w.chaos.strike(w, r)
}
