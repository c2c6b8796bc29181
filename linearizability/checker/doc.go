// Package checker checks whether a history of operations on an object is linearizable: whether the
// replies can be explained by executing the operations one at a time, each at some instant between
// its call and its return (Herlihy and Wing, "Linearizability: a correctness condition for
// concurrent objects", 1990). It is part of Ember's supported API.
//
//	history ───► partitions ───► porcupine ───► Legal
//	operations   independent     one order      Illegal, Undecided
//	and replies  sets of keys    at a time         │
//	                                               ▼
//	                                             walk ────► Legal, Undecided
//	                                           all orders   Illegal, with the window
//	                                           at once      that shows the violation
//
// # Describing an object
//
// A [Model] specifies an object, such as a register, a queue or a lock, in a few functions. Most
// programs need nothing else. Implement [Object] instead if an operation can involve several keys
// or depends on a clock.
//
// # Outcomes
//
// Each operation has one of four outcomes:
//   - [OK]: the client received a reply, which the order must explain.
//   - [Failed]: the operation had no effect and is ignored. If it did have one, later replies
//     reveal that.
//   - [Unknown]: the operation may take effect at any time after its call, or never.
//   - [Applied]: there was no reply, but the operation is known to have taken effect by a given
//     time.
//
// A world is one assignment of values to the keys of a partition. The checker tracks the set of
// worlds that are possible after a sequence of operations. There can be several, because of a lost
// reply or because clocks are known only within bounds.
//
// # Cost
//
// The search is exponential in the worst case. Unknown outcomes cost little if writes overwrite the
// state, as in a register: with a Model, the checker first removes those that no reply can have
// seen. They cost most if their order shows, as in a list, so resolve them first if you can. If you
// know when the operations probably took effect, set Options.Witness: a partition that the witness
// explains needs no search. With Options.PorcupineFirst, only the hard partitions use the witness.
//
// The first search is porcupine's (github.com/anishathalye/porcupine), which follows Lowe, "Testing
// for linearizability", 2017. If it finds no order, a second search, the walk, tracks all orders
// through time up to the first reply that none of them explains ("just-in-time linearization",
// section 4 of that paper). The walk locates the violation, and it decides some histories that are
// too hard for porcupine. If neither decides, a beam search looks for an order in which few unknown
// outcomes have taken effect. All searches are bounded by steps rather than time, so the verdict
// depends only on the history and the options.
package checker
