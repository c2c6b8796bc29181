// Package sweep divides a range of seeds among machines and merges their results. It is an
// implementation package and no API: its names can change in any release.
//
// A sweep covers a [Range] of seeds, of which each machine runs every n-th ([Shard]).
// [ShardFromEnvironment] derives a machine's shard from the variables that Kubernetes, Slurm and
// common CI systems set. Each machine writes JSON lines: a [Plan], a [Run] for each seed, and an
// end line. A [Tally] merges those files in any order and detects missing and duplicate seeds.
//
// The package runs no simulations and knows nothing about Ember.
package sweep
