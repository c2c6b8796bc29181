package search

import (
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
)

// A Pool performs searches on a fixed number of workers. They share the trials of the first
// search that has any, so that one search can use all cores, and the results come nearly in order.
type Pool struct {
	mutex    sync.Mutex
	changed  sync.Cond   // signalled when a waiting worker may have something to do
	searches []*progress // that are not finished, by rank and then by age
	closed   bool
}

// StartPool starts the workers of a pool. Once ctx has ended, they start no more trials.
func StartPool(ctx context.Context, jobs int) *Pool {
	p := &Pool{}
	p.changed.L = &p.mutex
	for range jobs {
		go p.work(ctx)
	}
	return p
}

// Add queues a search. A worker calls done with its result, so that slow work in done, such as
// shrinking, counts as one of the pool's jobs.
func (p *Pool) Add(s Search, done func(*Result)) {
	p.update(func() { p.place(newProgress(s, done)) })
}

// place puts a search into the queue, or moves it if its rank has changed.
func (p *Pool) place(search *progress) {
	old := search.rank
	if search.Rank != nil {
		search.rank = search.Rank(search.result.Trials)
	}
	if at := slices.Index(p.searches, search); at >= 0 {
		if search.rank == old {
			return
		}
		p.searches = slices.Delete(p.searches, at, at+1)
	}
	at := sort.Search(len(p.searches), func(i int) bool { return p.searches[i].rank > search.rank })
	p.searches = slices.Insert(p.searches, at, search)
}

// Close lets the workers end when all searches have finished. It does not wait for that.
func (p *Pool) Close() {
	p.update(func() { p.closed = true })
}

func (p *Pool) update(change func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	change()
	p.changed.Broadcast()
}

func (p *Pool) work(ctx context.Context) {
	for task := p.take(ctx); task != nil; task = p.take(ctx) {
		task()
	}
}

// take waits for a worker's next task, which performs a trial or finishes a search. It returns nil
// if there will be none.
func (p *Pool) take(ctx context.Context) (task func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for !p.closed || len(p.searches) > 0 {
		for i, search := range p.searches {
			if ctx.Err() != nil {
				search.stopped = true
			}
			if trial, ok := search.next(); ok {
				p.place(search)
				return func() { p.perform(ctx, search, trial) }
			}
			if search.running == 0 {
				p.searches = slices.Delete(p.searches, i, i+1)
				p.changed.Broadcast()
				return search.finish
			}
		}
		p.changed.Wait()
	}
	return nil
}

var errExited = errors.New("a run has ended its goroutine, as t.Fatal does")

// perform performs a trial. If the subject ends the worker's goroutine, another takes its place.
func (p *Pool) perform(ctx context.Context, search *progress, trial Trial) {
	outcome, err := Outcome{}, errExited
	defer func() {
		if cause := recover(); cause != nil {
			panic(cause) // before a finished search can end the program without the stack
		}
		p.update(func() {
			search.record(trial, &outcome, err)
			p.place(search)
		})
		if errors.Is(err, errExited) {
			go p.work(ctx)
		}
	}()
	outcome, err = search.Subject.Run(trial)
}
