package linearizability

import (
	"io"
	"slices"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/linearizability/redis"
)

// Report is the result of a check.
type Report struct {
	Verdict Verdict
	// Err is set if the history could not be checked, because it violates an invariant of Operation
	// or contains a command that is not modelled.
	Err error
	// Partitions is the number of partitions, and Steps the number of search steps spent on them.
	Partitions, Steps int
	// ByPorcupine has the IDs of the operations that the search of Options.PorcupineFirst has
	// decided, and ByWitness of those that Options.Witness has explained. The others needed a full
	// search, or none because they have failed or are reads without a reply.
	ByPorcupine, ByWitness []uint64
	// Keys are the keys of the illegal partition or, if there is none, of the first undecided one.
	Keys []string
	// Operations are the operations of that partition, ordered by call time.
	Operations []Operation
	// found is the checker's own report.
	found checker.Report
	// window holds the operations of found's window.
	window []Operation
}

// reportOf converts a checker.Report, using operation to convert each of its operations.
func reportOf(found checker.Report, operation func(checker.Operation) Operation) Report {
	r := Report{
		Verdict: found.Verdict, Err: found.Err, Partitions: found.Partitions, Steps: found.Steps, Keys: found.Keys, found: found,
		ByPorcupine: found.ByPorcupine, ByWitness: found.ByWitness,
	}
	for _, o := range found.Operations {
		r.Operations = append(r.Operations, operation(o))
	}
	_, window, _ := found.Window()
	for _, o := range window {
		r.window = append(r.window, operation(o))
	}
	return r
}

// Window returns the smallest part of an illegal partition that was found to be illegal by itself,
// and the possible states before it. See [checker.Report.Window].
func (r *Report) Window() (before string, smallest []Operation, ok bool) {
	before, _, ok = r.found.Window()
	return before, slices.Clone(r.window), ok
}

// String returns the verdict and, unless the history is legal, the operations involved.
func (r *Report) String() string {
	// Only the window comes from r.found, because the caller may have changed the other fields.
	found := r.found
	found.Verdict, found.Err, found.Partitions, found.Steps = r.Verdict, r.Err, r.Partitions, r.Steps
	found.Keys, found.Operations = r.Keys, redis.Describe(r.Operations)
	return found.String()
}

// WriteHTML writes porcupine's interactive view of the illegal window as one self-contained page.
func (r *Report) WriteHTML(out io.Writer, notes ...Note) error {
	return r.found.WriteHTML(out, notes...)
}
