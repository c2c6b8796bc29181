// Package cluster runs Ember in the simulator: real nodes, clients that speak RESP, a workload
// whose history is checked for linearizability, and invariants that are checked during the run. It
// is an implementation package: its exported names keep working, but new programs should not use
// them.
//
//	┌─ sim.World ──────────────────────────────────────────────────────────────────────────┐
//	│  client host       network      node host                                            │
//	│  ┌────────────┐   RESP bytes   ┌──────────────────────────────────────────────────┐  │
//	│  │ client     │ ◄────────────► │ driver: bytes → events → core.Node → effects     │  │
//	│  │ slot cache │                │         storage.Log on the host's simulated disk │  │
//	│  └────────────┘                └───────────▲──────────────────────────────────────┘  │
//	│        │ operations                        │ datagrams and streams of the bus        │
//	│        ▼                                   ▼ other nodes                             │
//	│  history ──────► linearizability     mutations ──────► ledger ──────► model          │
//	└──────────────────────────────────────────────────────────────────────────────────────┘
//
// A run has two phases. In the chaos phase the plan's faults occur while clients work, and only
// safety is checked. Then the world is healed and liveness is checked too: within Config.Settle
// every operation must finish, every node must consider the others alive, and every slot must be
// served.
//
// If some nodes stay unhealed (NodeConfig.Unhealed), the same is required of the healed nodes and
// their slots. A node may refuse to start if a fault destroyed synced data on its disk. Any other
// failure to converge is a stall.
//
// # Files
//
//	cluster.go, layout.go   the Cluster, and its initial configuration
//	config*.go, script*.go  the settings of a run, and their form in a saved run
//	run*.go                 the phases of a run, and its Result
//	fault_*.go              which faults Ember tolerates, queries about them, and faults aimed at marks
//	node_*.go               the simulated node: its driver, logs and disk
//	client*.go              the simulated client, with a file for each kind of input
//	operator*.go            the simulated operator, which sends CLUSTER commands
//	history*.go             what clients sent and received, and what nodes executed
//	facts.go                what the checks get to know of all that
//	prober.go               a client that writes to every shard while the last faults are held
//	lifetime*.go            an operator that takes its next step as soon as all nodes are ready
//	oracle.go               what package spec needs to know about the settings and the network
//	report_*.go             timelines, traces, state dumps and the HTML view
//	features.go             what a run produced, for the gaps of a sweep
//	shrink*.go              shrinking of a failing run
//	internal/facts          the facts that the actors emit, and a read-only view of a node
//	internal/check          the checks, which know only those
//	internal/expectation    what the healed nodes can achieve, for the actors and the checks
//	internal/workload       generates the clients' inputs
//	internal/compose        draws some of them from the command table, and judges those
//	internal/tap            decodes a node's messages and replies
//	internal/mirror         a copy of a node's data log, replayed as it grows
//	internal/ancestry       relates the positions in a shard's log
//	internal/model          the reference model of a node's data
//
// # Checks
//
// A failing run reports the name of its check in Result.Check. Package internal/check lists them,
// except for the goals that the run itself awaits:
//
//	lifetime*.go     survival, readiness, policy, cleanup, drill
//	prober.go        liveness
//	run.go           unanswered operations, final reads
//	run_exercise.go  exercise
package cluster
