// Package shrink minimizes a failing run. It removes or simplifies everything in the run's Script
// that the failure does not need. It is part of Ember's supported API.
//
// A seed cannot be shrunk, because a different seed is an unrelated run. A Script can be, because
// its items are independent and random streams are named after their purpose, so removing one item
// disturbs little else.
//
// The method is delta debugging (Zeller and Hildebrandt, "Simplifying and isolating
// failure-inducing input", IEEE TSE 28(2), 2002) over edits. A pass is a list of independent edits,
// such as removing each fault. The search applies them in ever smaller chunks and keeps each chunk
// that preserves the failure. It repeats all passes until none makes progress.
//
//	Script ──► hosts ──► faults ──► inputs ──► settings ──► simpler faults, times ──► smaller Script
//	             ▲                                                  │
//	             └────────── while any pass makes progress ─────────┘
//
// A long plan first loses whole stretches of time, all inputs of a host, and other large parts.
// Then hosts and faults are removed first, while there are still many inputs: a long run has many
// chances to fail, so it depends less on any one of them. A candidate that runs for many more
// events than the best run so far is abandoned.
//
// A failure that needs a rare coincidence late in a long run may not shrink, because any removal
// before it changes the timing.
//
// By default, a smaller run must fail with the same verdict and check ([sim.Report.Signature]).
//
// The search knows nothing about the protocol. Options.Defaults and Options.Reductions supply
// protocol-specific knowledge. Unless it is stopped, the search is deterministic: the same Script
// and Run function give the same result with any degree of parallelism.
package shrink
