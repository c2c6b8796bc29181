// Package cluster runs Ember in the simulator: real nodes, clients that speak RESP, a workload
// whose history is checked for linearizability, and invariants that are checked during the run. It
// is an implementation package and no API: its names can change in any release.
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
// served. With Config.Scale, replicas that are still catching up get more time.
//
// If some nodes stay unhealed (NodeConfig.Unhealed), the same is required of the healed nodes and
// their slots. A node may refuse to start if a fault destroyed synced data on its disk. Any other
// failure to converge is a stall.
//
// # Packages
//
// This package has the settings of a run, its phases, its saved form and its shrinking, and wires
// the packages under internal together. The four actors do not import each other:
//
//	node         the simulated node: its driver, logs and disk
//	client       the simulated client, and the history of its operations
//	operator     the simulated operator, which sends the plan's CLUSTER commands
//	drill        operators that wait for the cluster between their steps
//
// They share these:
//
//	layout       the nodes' names and addresses, and the initial configuration
//	env          the world, the phase of the run, and the nodes by their roles
//	aim          inputs and faults that wait for a mark
//	respconn     reads a node's replies
//	report       timelines, traces and the HTML view
//	facts        the facts that the actors emit, and a read-only view of a node
//	expectation  what the healed nodes can achieve, for the actors and the checks
//
// The other packages draw the inputs and judge the run:
//
//	workload     generates the clients' inputs
//	compose      draws some of them from the command table, and judges those
//	check        the checks, which know only the facts
//	tap          decodes a node's messages and replies
//	mirror       a copy of a node's data log, replayed as it grows
//	ancestry     relates the positions in a shard's log
//	model        the reference model of a node's data
//
// # Checks
//
// A failing run reports the name of its check in Result.Check. Package internal/check lists them,
// except for the goals that the run itself awaits:
//
//	internal/drill      survival, readiness, policy, cleanup, drill, liveness
//	run.go              unanswered operations, final reads
package cluster
