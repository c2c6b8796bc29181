package search

// An Exploration is a strategy that gives each seed a mix of faults, and favours the mixes that
// have reached rare paths.
type Exploration struct {
	seeds    Strategy
	explorer *Explorer
	// pending has the seeds of the trials that the explorer has not seen, the oldest first. ended
	// has the runs of those that have ended.
	pending []uint64
	ended   map[uint64]Run
}

// horizon is how far the explorer lags behind the search: the mix of trial n depends only on the
// trials up to n-horizon. The choice therefore depends on the seeds alone, and not on the number of
// workers or the order in which they finish.
const horizon = 128

// Explore returns an exploration of some kinds of faults.
func Explore(c *Controls, kinds []Kind) *Exploration {
	return &Exploration{seeds: Consecutive(c), explorer: newExplorer(kinds, c.Seeds.First), ended: map[uint64]Run{}}
}

// Next returns the next trial, or false if there is none or too many are pending.
func (e *Exploration) Next() (Trial, bool) {
	e.catchUp(horizon - 1)
	if len(e.pending) >= horizon {
		return Trial{}, false
	}
	trial, ok := e.seeds.Next()
	if ok {
		trial.Mix = e.explorer.Next()
		e.pending = append(e.pending, trial.Seed)
	}
	return trial, ok
}

// Learn records the outcome of a trial, which guides later ones.
func (e *Exploration) Learn(outcome *Outcome) { e.ended[outcome.Seed] = outcome.Run }

// catchUp passes runs to the explorer in order, until only lag are pending or the next has not
// ended.
func (e *Exploration) catchUp(lag int) {
	for len(e.pending) > lag {
		run, hasEnded := e.ended[e.pending[0]]
		if !hasEnded {
			return
		}
		e.explorer.Learn(run.Mix, &run)
		delete(e.ended, run.Seed)
		e.pending = e.pending[1:]
	}
}

// Finds returns the runs of the finished search that were the first to hit some mark.
func (e *Exploration) Finds() []Find {
	e.catchUp(0)
	return e.explorer.Finds()
}
