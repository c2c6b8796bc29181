package search

import (
	"fmt"
	"strconv"
	"strings"
)

// Shard is one machine's part of a sweep: every Count-th seed, starting with the Index-th. The zero
// value includes all seeds.
type Shard struct {
	Index uint64 // from 1 to Count
	Count uint64
}

// UnmarshalText parses "i/n", where i is from 1 to n.
func (s *Shard) UnmarshalText(text []byte) error {
	index, count, _ := strings.Cut(string(text), "/")
	i, err := strconv.ParseUint(index, 10, 64)
	n, countErr := strconv.ParseUint(count, 10, 64)
	if err != nil || countErr != nil || i < 1 || i > n {
		return fmt.Errorf("%q is not a shard such as 1/8, the first of eight", text)
	}
	s.Index, s.Count = i, n
	return nil
}

// MarshalText returns "i/n".
func (s Shard) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s Shard) String() string {
	if s == (Shard{}) {
		return "1/1"
	}
	return fmt.Sprintf("%d/%d", s.Index, s.Count)
}

// Seed returns the shard's k-th seed in r, counting from 0, and reports whether it exists.
func (s Shard) Seed(r Range, k uint64) (seed uint64, ok bool) {
	offset, step := uint64(0), uint64(1)
	if s != (Shard{}) {
		offset, step = s.Index-1, s.Count
	}
	left := r.Last - r.First
	if left < offset || (left-offset)/step < k {
		return 0, false
	}
	return r.First + offset + k*step, true
}

// Size returns the number of the shard's seeds in r.
func (s Shard) Size(r Range) uint64 {
	if s == (Shard{}) {
		return r.Count()
	}
	if r.Count() < s.Index {
		return 0
	}
	return (r.Count()-s.Index)/s.Count + 1
}

// scheduler describes the environment variables through which a job scheduler identifies a task.
type scheduler struct {
	name string
	// index and count name the variables for the task's index and the number of tasks. first names
	// the variable for the lowest index, if there is one.
	index, count, first string
	// base is the lowest index if first is empty.
	base uint64
	// step names the variable for the distance between indexes, which defaults to 1.
	step string
}

// ShardsVariable is the environment variable that sets the number of shards. Kubernetes requires
// it, because it provides only the index. With Slurm it overrides the size of the array and makes
// task IDs count from 0, so that single tasks can be rerun.
const ShardsVariable = "EMBERSIM_SHARDS"

var schedulers = []scheduler{
	{name: "Kubernetes indexed job", index: "JOB_COMPLETION_INDEX", count: ShardsVariable},
	{
		name: "Slurm array", index: "SLURM_ARRAY_TASK_ID", count: "SLURM_ARRAY_TASK_COUNT", first: "SLURM_ARRAY_TASK_MIN",
		step: "SLURM_ARRAY_TASK_STEP",
	},
	{name: "CI matrix", index: "CI_NODE_INDEX", count: "CI_NODE_TOTAL", base: 1},
	{name: "CircleCI", index: "CIRCLE_NODE_INDEX", count: "CIRCLE_NODE_TOTAL"},
	{name: "Buildkite", index: "BUILDKITE_PARALLEL_JOB", count: "BUILDKITE_PARALLEL_JOB_COUNT"},
}

// shardFromEnvironment returns the shard that a job scheduler has assigned to this process, and the
// scheduler's name. Without a scheduler it returns the zero Shard and "". Pass os.LookupEnv as
// lookup. An index without a consistent count is an error, because guessing would silently skip
// seeds.
func shardFromEnvironment(lookup func(name string) (value string, set bool)) (Shard, string, error) {
	for _, s := range schedulers {
		if _, set := lookup(s.index); set {
			shard, err := s.shard(lookup)
			return shard, s.name, err
		}
	}
	return Shard{}, "", nil
}

func (s *scheduler) shard(lookup func(string) (string, bool)) (Shard, error) {
	number := func(name string, otherwise uint64) (uint64, error) {
		text, set := lookup(name)
		if name == "" || !set && otherwise != 0 {
			return otherwise, nil
		}
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %s is %q, which is not a number", s.name, name, text)
		}
		return n, nil
	}
	index, err := number(s.index, 0)
	if err != nil {
		return Shard{}, err
	}
	count, err := number(s.count, 0)
	if err != nil {
		return Shard{}, err
	}
	first := s.base
	if all, set := lookup(ShardsVariable); set && s.first != "" {
		if count, err = number(ShardsVariable, 0); err != nil {
			return Shard{}, err
		}
		if index >= count {
			return Shard{}, fmt.Errorf("%s: %s=%d is out of range for %s shards numbered from 0", s.name, s.index, index, all)
		}
		return Shard{Index: index + 1, Count: count}, nil
	}
	if s.first != "" {
		if first, err = number(s.first, 0); err != nil {
			return Shard{}, err
		}
	}
	step, err := number(s.step, 1)
	if err != nil {
		return Shard{}, err
	}
	if index < first || step == 0 || (index-first)%step != 0 || (index-first)/step >= count {
		return Shard{}, fmt.Errorf("%s: %s=%d is not a valid index for %d tasks numbered from %d", s.name, s.index, index, count, first)
	}
	return Shard{Index: (index-first)/step + 1, Count: count}, nil
}
