// Package facts is all that the checks of a simulated cluster know about a run. The actors of
// package cluster (drivers, clients and operators) emit facts and know no check. The checks
// subscribe to facts, and cannot reach an actor.
//
//	actors ──emit──► Run, Node ──topics──► checks ──Failf──► the run's verdict
//
// A [Run] has the facts about the whole cluster, and a [Node] those about one boot of one node,
// with a [View] of its core.Node. A fact is passed by pointer and is borrowed for the call, unless
// its type says otherwise. Subscribers are called in the order in which they subscribed.
//
// A check changes no node and draws no random number, so a run with checks has the same events as
// one without.
package facts

// A Topic delivers one kind of fact. The zero value has no subscribers.
type Topic[F any] struct{ subscribers []func(F) }

// Subscribe makes the topic call observe with each fact from now on.
func (t *Topic[F]) Subscribe(observe func(F)) { t.subscribers = append(t.subscribers, observe) }

// Call is Subscribe for a function that needs only the moment, and not the fact.
func (t *Topic[F]) Call(observe func()) { t.Subscribe(func(F) { observe() }) }

// Emit passes a fact to all subscribers.
func (t *Topic[F]) Emit(fact F) {
	for _, observe := range t.subscribers {
		observe(fact)
	}
}
