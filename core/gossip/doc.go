// Package gossip detects failed members of a group. It implements SWIM with all of Lifeguard as a
// pure state machine: the caller passes in messages and the time, and takes out messages to send
// and health changes. The caller also sets the member list (SetMembers) and handles addresses,
// envelopes and sockets; the machine knows nodes only by ID and decides only their health. [New],
// [Config] and the methods of [Machine] that the example uses are part of Ember's supported API. So
// are Leave, Health and Incarnation.
//
// # Overview
//
// In each protocol period a member pings one other member, in round-robin order. If no ack arrives,
// it asks a few helpers to ping the target, because the fault may be in the path between the two.
// If there is still no ack, it suspects the target. The suspicion spreads as a rumour, piggybacked
// on pings and acks. A suspect that learns of the suspicion refutes it by raising its incarnation
// number, which no other member may do. A suspect that does not refute before a timeout is declared
// dead.
//
// SWIM assumes that the accuser is healthy, but often the accuser is the slow member: it misses the
// acks and then the refutations. Lifeguard adds three remedies. A member counts signs of its own
// slowness and lengthens its timeouts accordingly (LHA-Probe). A suspicion starts with a long
// timeout, which shrinks as other members confirm it independently (LHA-Suspicion). Every ping to a
// suspect starts with the suspicion (Buddy).
//
// # Member states
//
//	                     probe failed, or Suspect(i) received
//	        ┌─────────┐ ─────────────────────────────────► ┌─────────┐ ─┐ confirmed by another:
//	        │  Alive  │                                    │ Suspect │  │ timeout shrinks
//	        └─────────┘ ◄───────────────────────────────── └─────────┘ ◄┘
//	         ▲  ▲    │       Alive(j), j > i: refuted       │     │
//	         │  │    │                                      │     │ timeout, or Dead(i) received
//	Alive(j) │  │    │ Left(i)                      Left(i) │     ▼
//	  j > i  │  │    │                                      │   ┌────────┐
//	         │  │    └──────────────┐   ┌───────────────────┘   │  Dead  │
//	         │  │                   ▼   ▼                       └────────┘
//	         │  │ Alive(j), j > i ┌────────┐      Left(i)         │    │
//	         │  └──────────────── │  Left  │ ◄────────────────────┘    │
//	         │                    └────────┘                           │
//	         └─────────────────────────────────────────────────────────┘
//
// A claim is a statement that a member has some health at some incarnation. Claims are totally
// ordered, by incarnation and then by health (see supersedes), and the machine keeps the greatest
// claim it has received about each member. Members that have received the same claims therefore
// agree, regardless of loss, duplication and reordering.
//
// # One period of the failure detector
//
//	         ProbeInterval × (local health + 1)
//	├──────────────────────────────┬──────────────────────────────────┤
//	│ direct                       │ indirect                         │
//	│ ping ──► target              │ pingReq ──► k helpers ──► target │ no ack: suspect the target
//	│      ◄── ack: success        │         ◄── ack: success         │
//	│                              │         ◄── nack at 80 %         │
//	│                              │ ping over a stream               │
//	└──────────────────────────────┴──────────────────────────────────┘
//	  ProbeTimeout × (local health + 1)
//
// # Limits
//
// Whatever peers send, a machine holds at most MaxRelays relayed probes and, per member, one
// rumour, one suspicion with K+1 accusers and one pending death notice. A rumour is sent at most
// λ·⌈log10(n+1)⌉ times unless a newer claim replaces it. A datagram has at most MaxPayload bytes.
// The time to handle a message is proportional to its length and independent of the group size.
//
// # Healing partitions
//
// A dead member stays in the group. It is pinged periodically, and every message to it starts with
// the claim that it is dead, so a member that was only partitioned refutes the claim however long
// the partition lasted. It then exchanges state with the member that sent the claim. Where the two
// disagree on whether a third member is dead, that member is sent a death notice, at the gossip
// rate, and refutes for itself. A healthy member is never marked down merely on the word of a peer
// that may itself have been partitioned.
//
// # Sources
//
//   - Das, Gupta, Motivala: SWIM: Scalable Weakly-consistent Infection-style Process Group
//     Membership Protocol, DSN 2002.
//   - Dadgar, Phillips, Currey: Lifeguard: Local Health Awareness for More Accurate Failure
//     Detection, arXiv 1707.00788v2.
//   - Details that both papers leave open follow HashiCorp's memberlist, which the second paper
//     measured: dedicated gossip rounds, state exchanges and the fallback ping over a stream. Where
//     memberlist departs from the paper, this package follows the paper.
package gossip
