// Package core is an Ember node as a pure step function: events in, effects out.
//
// A Node has no goroutine, lock, clock, socket, file or global randomness. A driver owns it, feeds it one event
// at a time and carries out the effects that come back, in their order:
//
//	   in                         driver                    core                     driver            out
//	client bytes, a batch ┐                      ┌─────────────────────────┐                      ┌ replies
//	bus datagrams         │   the simulator's    │  Node.Step(at, event)   │                      │ datagrams
//	bus streams           ├─► host, or  ────────►│    command → keyspace   │──► []Effect ────────►├ stream bytes
//	log records durable   │   embernode's loop   │    gossip → health      │    in order          │ log records
//	deadline reached      ┘                      │    topology → redirects │                      └ next deadline
//	                                             └─────────────────────────┘
//
// The same sequence of events gives the same sequence of effects, on every machine: a simulation of many nodes is a
// function of its seed.
//
// # The step contract
//
//   - A driver reads the clock after it has read the input, and passes it with the event. An older reading would make
//     every comparison with a lease unsafe.
//   - Step is total. Hostile bytes give a counted, typed error and leave the state untouched. An impossible state panics.
//   - Step never blocks. What must wait (a log record becoming durable, a configuration change being decided) is parked
//     in the node and answered by a later Step.
//   - Effects and the bytes that they lend are valid until the next Step.
//   - A driver calls Step with DeadlineReached no earlier than NextDeadline; late is always safe.
//   - While a Step or its effects take long, a driver should send the node's BusySignal. Otherwise
//     the rest of the shard takes the node for dead.
//
// # Reading order
//
// event.go and step.go are the border, node.go is what happens in a Step. A command takes this way, a file a station:
//
//	input.go    what has come and is not executed, and its bounds
//	window.go   bytes to commands, several at once, so that the memory which they need is on its way
//	admit.go    what Redis checks before it runs a command, in its order
//	route.go    whether its keys are here, or where else: ASK, MOVED, TRYAGAIN
//	run.go      the row's function (package command); transaction.go for MULTI and EXEC
//	apply.go    the only door by which data change
//	replies.go  what a client is told, in the order of its commands, and not before it may be (package replies)
//
// A client may have to wait (waiting.go): for data (blocking.go), the end of a pause (pause.go), a change of the configuration (change.go), the rest of
// its own command (continue.go), a slot that changes hands. deliveries.go is what clients are told beside their replies, publish.go messages for the
// clients of other nodes.
// The server*.go files have the methods by which commands ask of the node what they need (command.Server).
//
// # The parts
//
// Each has a package of its own, a small interface of what it needs of the node around it, and a file here that binds it:
//
//   - membership: the configuration, and the node's place in it (cluster.go; view.go is how commands see it).
//   - migration: slots and keys that move (migration.go, migrate.go, migrate_abroad.go). open_slots.go, reshard.go, closing.go, handover.go, holders.go and
//     take_slots.go are about slots whose way an operator leads.
//   - replication: the copies of the shard's data on its other members (replication.go, replication_message.go); lapse.go is about a primary that hears none of them,
//     receipts.go about clients that ask how far their writes have come.
//   - shard: the log of the data. data.go (loading, writing, what waits for the disk), data_slots.go (for which slots the keys are the truth),
//     data_identity.go (that a log is the node's own), data_disk.go (slow disks), data_round.go (writing the log anew).
//
// expiry.go and eviction.go decide when keys go, stopwatch.go and traffic.go measure how long commands take and how much clients send.
package core
