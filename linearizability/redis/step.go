package redis

import "github.com/ember-cluster/ember/linearizability/checker"

// step is the context in which one operation is applied to one world.
type step struct {
	operation *Operation
	command   *command
	// positions holds the positions of the command's keys in the world.
	positions []int
	// clock is the range of times that a server's clock can show at this point.
	clock interval
	// seen is the recorded reply, or nil if there is none.
	seen  *Reply
	after *checker.Worlds[*entry]
	// arena allocates the worlds and entries that the operation creates.
	arena *arena
}

// expireAndRun decides for each key whether it has expired, branching where the clock allows both,
// and then runs the command. Expiry is permanent, because the key's primary deletes the key and
// logs the deletion.
func (x *step) expireAndRun(w world, positions []int) {
	for i, pos := range positions {
		e := w[pos]
		if e == nil || !e.expires {
			continue
		}
		mayLive, mayExpire := x.clock.Low < e.high, x.clock.High >= e.low
		if mayLive && mayExpire {
			x.expireAndRun(x.arena.with(w, pos, nil), positions[i+1:])
		}
		if mayLive {
			w = x.arena.with(w, pos, x.arena.until(e, interval{Low: max(e.low, x.clock.Low), High: e.high}))
		} else {
			w = x.arena.with(w, pos, nil)
		}
	}
	x.expireFieldsAndRun(w, x.positions)
}

// emit adds w to the results if reply matches the recorded reply or there is none.
func (x *step) emit(reply Reply, w world) {
	if x.seen == nil || x.seen.same(&reply) {
		x.after.Add(w)
	}
}
