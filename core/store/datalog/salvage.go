package datalog

import (
	"github.com/ember-cluster/ember/core/internal/fragments"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// NewSalvage is NewReplay for a log that may be damaged. If that ends inside its only snapshot, End
// fails, and leaves in space only the keys that are certain to be whole.
func NewSalvage(space *keyspace.Space) *Replay {
	r := NewReplay(space)
	r.fragments = fragments.New("salvage", space, space.ApplyBorrowed)
	return r
}

// salvages reports whether the replay must list the keys of which it may have only a part.
// A full sync logs such a list itself.
func (r *Replay) salvages() bool {
	copiesPages := r.state == copying && r.gap == missingMutations
	return r.fragments != nil && (copiesPages || r.loadsDump())
}

// deleteFragments deletes the keys of which the replay may have only a part.
func (r *Replay) deleteFragments() {
	r.fragments.DeleteAll()
	if r.state == copying {
		fragments.New(fragments.FullSync, r.space, r.space.ApplyBorrowed).DeleteAll()
	}
}

// loadsDump reports whether the records are those to which a dump was converted. They begin a log
// as a rewrite without a gap, and hold the keys as mutations instead of pages.
func (r *Replay) loadsDump() bool { return r.begun == 1 && r.state == complete }

// salvage applies the body of a page, or of concurrent mutations, and updates that list.
func (r *Replay) salvage(body []byte, isPage bool) (count uint64, err error) {
	var page []keyspace.Mutation
	count, err = EachMutation(body, func(e *keyspace.Mutation) {
		if isPage {
			page = append(page, *e)
		} else {
			r.fragments.BeforeMutation(e)
		}
		r.space.ApplyBorrowed(e)
	})
	r.fragments.AfterPage(page)
	return count, err
}
