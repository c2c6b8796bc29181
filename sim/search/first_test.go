package search_test

import (
	"sync/atomic"
	"testing"

	"github.com/ember-cluster/ember/sim/search"
)

func TestFirstDoesNotDependOnJobs(t *testing.T) {
	for jobs := 1; jobs <= 8; jobs++ {
		for want := -1; want < 20; want++ {
			var calls atomic.Int64
			got := search.First(20, jobs, func(i int) bool {
				calls.Add(1)
				return want >= 0 && i >= want
			})
			if got != want || want >= 0 && calls.Load() > int64(want+jobs) {
				t.Errorf("%d jobs: found %d after %d calls, want %d", jobs, got, calls.Load(), want)
			}
		}
	}
}
