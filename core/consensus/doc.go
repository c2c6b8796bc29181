// Package consensus replicates the cluster's configuration in one raft group. It wraps etcd's raft
// in a pure state machine: the caller passes in messages, the time and completed syncs, and takes
// out messages, log records and answers. The caller supplies the replicated StateMachine and
// handles addresses, envelopes, sockets and files; the machine knows nodes only by ID. [Bootstrap],
// [New], [Config], [StateMachine] and the methods of [Machine] that the example uses are part of
// Ember's supported API. So are Leader and Role.
//
// # Overview
//
// The configuration is the result of applying a log of commands, and the voters agree on that log.
// The leader appends commands and replicates them. An entry that is on the disks of a majority is
// committed and is never lost. A voter that hears nothing from the leader campaigns in a new term.
// Each voter votes once per term, and only for a candidate whose log is at least as recent as its
// own, so a leader always has every committed entry.
//
//	proposal                      leader                                 voters
//	   │       ┌──────────────────────────────────────────────┐
//	   ├──────►│ log: 1 2 3 4 5 6                              │  entries   ┌──────────────┐
//	   │       │          │   └─ record ─► disk ─► Persisted ──┼───────────►│ record, disk │
//	   │       │ a majority has it: committed                 │◄───────────┤ acknowledged │
//	   │       │          ▼                                    │            └──────────────┘
//	   │       │ StateMachine.Apply ──► result                 │
//	   │◄──────┤ Answer       │                                │
//	           │              └─ periodic checkpoint; the log before it is dropped
//	           └──────────────────────────────────────────────┘
//
// # Roles
//
//	                the leader contacts it
//	                under a new raft ID         caught up: joint change
//	┌──────────┐ ─────────────────────► ┌─────────┐ ─────────────► ┌──────────┐  silence  ┌──────────────┐
//	│ Observer │                        │ Learner │                │ Follower │ ────────► │ PreCandidate │
//	└──────────┘                        └─────────┘                └──────────┘ ◄──────── └──────────────┘
//	     ▲                                   │                     removed │ ▲ ▲ a leader         │ a majority
//	     │ all voters     ┌─────────┐ removed│                             │ │ │ is heard         ▼ would vote
//	     └─────────────── │ Leaving │ ◄──────┴─────────────────────────────┘ │ │          ┌───────────┐
//	       know it        └─────────┘                        a higher term,  │ └───────── │ Candidate │
//	                                                         or no quorum    │            └───────────┘
//	                                                                   ┌────────┐               │
//	                                                                   │ Leader │ ◄─────────────┘
//	                                                                   └────────┘    a majority voted
//
// Most nodes are observers. They forward proposals to the leader, which any voter names on request,
// and they learn the configuration from their peers. A raft ID stands for one log on one disk. A
// node that rejoins gets a new, higher ID and starts with an empty log; it never uses a former ID
// again.
//
// # The Ready loop
//
// Raft hands out its work in a Ready: state to store, messages to send and committed entries to
// apply. The calls that pass something in only change the machine. [Machine.Take] then handles each
// Ready until raft has none left (see ready.go), and returns the output:
//
//	proposals, messages, time ──► raft ──► Ready ─┬─ messages ───────────► Output.Sends
//	                               ▲              ├─ committed entries ──► Apply, Output.Answers
//	                               │              └─ state to store ─────► Output.Records
//	                               │                   │ its responses           │ synced
//	                               │                   ▼                         ▼
//	                               └── for itself ── parked ◄──────────────── Persisted
//	                                                   └─ for others ────► Output.Sends
//
// # Persist before send
//
// Raft runs with asynchronous storage writes: a Ready has each write together with the messages
// that depend on it, such as votes and acknowledgements. The write becomes a Record with a
// position, and the messages are parked until the caller passes that position to Persisted. A
// leader replicates entries while its own disk is still writing them, and a candidate asks for
// votes while it writes its own (candidate.go). A node whose disk has stalled for two election
// timeouts transfers its leadership, does not campaign, and counts as a silent voter. A leader
// whose network loses many heartbeats gives up its role too (abdicate.go).
//
// Messages are encoded as soon as raft produces them, because they point into the log. Every prefix
// of the records describes a state that the machine has been in (see record.go).
//
// # Determinism
//
// Raft draws its election jitter from the operating system's entropy, so this package ticks raft
// only on a leader, for heartbeats, and runs the election timer itself. It calls ForgetLeader after
// the base timeout and Campaign after a jitter drawn from the node's random stream. The same calls
// therefore produce identical output.
//
// # Proposals
//
// A proposal has an ID and a base: an index that was committed before its first attempt. It is
// applied only within Window indexes after its base, and its ID and result stay in the replicated
// state for Window indexes after it is applied. A proposal is therefore applied at most once,
// however late it is retried and through whichever leader, and a timely retry gets the original
// result. If no result arrives within Config.ProposalTimeout, the outcome is reported as unknown.
//
// A node can be cut off from a leader that keeps its majority. Any other voter therefore relays a
// proposal to the leader, and reports its result.
//
// # Membership changes
//
// SetVoters sets the desired voters. The leader adds new ones as learners and, once they have
// caught up, replaces the voters in one joint configuration change (the Raft paper, section 6).
// Only one change runs at a time. A learner's snapshot is taken after the change that added it and
// is sent in chunks. A leader that is to be removed first transfers its leadership to a remaining
// voter; if there is none, it makes the change itself and steps down when the change is applied. A
// removed member keeps voting until all voters know of its removal (see leaving.go).
//
// A node that is restored from a backup abstains until the others have readmitted it (restored.go).
//
// If a quorum is lost permanently, an operator rebuilds the group from one node (Bootstrap) with a
// higher Config.Generation. Messages and log records of other generations are ignored.
//
// # Validation
//
// Raft trusts its peers and panics on impossible input, so every message is validated first (see
// validate.go). The sender must own its raft ID, the fields must match the message type, the terms
// and indexes must be possible, and any configuration must be consistent. A rejected message is
// counted and changes nothing.
//
// # Where to look
//
//	When may a restored voter vote?  restored.go
//
// # Sources
//
//   - Ongaro, Ousterhout: In Search of an Understandable Consensus Algorithm (Extended Version),
//     2014: "the Raft paper".
//   - Ongaro: Consensus: Bridging Theory and Practice, 2014: PreVote (section 9.6), sessions (section
//     6.3), membership changes (chapter 4).
//   - go.etcd.io/raft/v3, its doc.go: asynchronous storage writes, joint configurations, learners.
package consensus
