package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// Options say what to measure.
type Options struct {
	// Rows selects the rows by "dataset: row".
	Rows *regexp.Regexp
	// Sizes are the numbers of elements, in ascending order.
	Sizes []int
	// Batch is the CPU time that one batch of runs should take on the fastest server.
	Batch time.Duration
	// Repeats is the number of batches, of which the mean is reported.
	Repeats int
	// Logged is set if the servers have a log, whose growth is then measured too.
	Logged bool
}

// Result is what one row costs.
type Result struct {
	Dataset string `json:"dataset"`
	Row     string `json:"row"`
	// Costs is indexed by size and server. A server that refuses the row has the zero Cost.
	Costs [][]Cost `json:"costs"`
}

// Cost is the cost of one run of a row.
type Cost struct {
	// CPU is the processor time of all threads, until the server is idle again.
	CPU time.Duration `json:"cpu_ns"`
	// Stall is the longest that the server was busy between two replies to another client. For a
	// row that is short enough to be pipelined, it is CPU.
	Stall    time.Duration `json:"stall_ns"`
	LogBytes int           `json:"log_bytes,omitempty"`
}

// Measure runs the rows on the servers, which it empties.
func Measure(ctx context.Context, servers []*server.Server, o Options, log io.Writer) ([]Result, error) {
	var results []Result
	for _, d := range datasets() {
		d.rows = slices.DeleteFunc(d.rows, func(r row) bool { return !o.Rows.MatchString(d.name + ": " + r.text) })
		if len(d.rows) == 0 {
			continue
		}
		fmt.Fprintln(log, d.name)
		first := len(results)
		for _, r := range d.rows {
			results = append(results, Result{Dataset: d.name, Row: r.text})
		}
		for _, size := range o.Sizes {
			if err := o.measureDataset(ctx, servers, d, size, results[first:]); err != nil {
				return nil, fmt.Errorf("%s of %d: %w", d.name, size, err)
			}
		}
	}
	if results == nil {
		return nil, fmt.Errorf("no row matches %s", o.Rows)
	}
	return results, nil
}

// measureDataset builds a dataset on every server, and appends to the costs of its rows.
func (o Options) measureDataset(ctx context.Context, servers []*server.Server, d *dataset, size int, results []Result) error {
	sessions := make([]*session, len(servers))
	for i, target := range servers {
		s, err := openSession(ctx, target, size)
		if err != nil {
			return err
		}
		defer s.close()
		if err := s.run(ctx, append(parseSteps("FLUSHALL SYNC ; FUNCTION FLUSH ; DEBUG SET-ACTIVE-EXPIRE 1"), d.setup...), 1); err == nil {
			sessions[i] = s
		} else if !s.lacks(err) {
			return fmt.Errorf("%s: %w", target.Kind, err)
		}
	}
	for i, r := range d.rows {
		if i == 0 || d.rows[i-1].createsKeys() {
			if err := purge(ctx, sessions); err != nil {
				return err
			}
		}
		costs, err := o.measureRow(ctx, slices.Clone(sessions), r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.text, err)
		}
		results[i].Costs = append(results[i].Costs, costs)
	}
	return nil
}

// purge makes the servers return the memory of deleted keys to the system. Ember would do that
// within two seconds and the peers within ten, at the cost of whichever row is then running.
func purge(ctx context.Context, sessions []*session) error {
	for _, s := range sessions {
		if s == nil {
			continue
		}
		if _, err := s.probe.exchange([]byte("MEMORY PURGE\r\n")); err != nil {
			return fmt.Errorf("%s: MEMORY PURGE: %w", s.server.Kind, err)
		}
		if _, err := s.server.IdleClock(ctx); err != nil {
			return err
		}
	}
	return nil
}

// createsKeys reports whether each run of the row creates a key, which measureBatch deletes.
func (r row) createsKeys() bool { return strings.Contains(r.text, "w:$i") }

// lacks reports whether an error means that a peer does not have a command or an option.
func (s *session) lacks(err error) bool {
	var refused refusal
	return s.server.Kind != server.Ember && errors.As(err, &refused)
}

// maxRuns is the most runs in a batch. It lets even the cheapest row fill some milliseconds,
// because waking an idle server has a fixed cost, which is the highest for Go's runtime.
const maxRuns = 20_000

// measureRow runs batches on the servers in turn. It starts again with more runs, the same for all
// servers, if a batch is much too short. A nil session is skipped.
func (o Options) measureRow(ctx context.Context, sessions []*session, r row) ([]Cost, error) {
	samples, costs := make([][]Cost, len(sessions)), make([]Cost, len(sessions))
	for runs, batches := 1, 0; batches < o.Repeats; {
		totals, most := make([]time.Duration, len(sessions)), maxRuns
		for i, s := range sessions {
			if s == nil {
				continue
			}
			cost, total, err := s.measureBatch(ctx, r, runs, o.Logged)
			if s.lacks(err) {
				sessions[i] = nil
				continue
			} else if err != nil {
				return nil, fmt.Errorf("%s: %w", s.server.Kind, err)
			}
			samples[i] = append(samples[i], cost)
			costs[i] = mean(samples[i])
			totals[i] = max(total, 1)
			if s.blocked { // most blocked clients must stay blocked
				most = max(s.hundredth()/10/o.Repeats, 1)
			}
		}
		if len(r.prepare) == 0 { // otherwise the totals include the preparation
			dropSlowPeers(sessions, totals)
		}
		fastest, slowest := o.Batch, time.Duration(1)
		for i, total := range totals {
			if sessions[i] != nil {
				fastest = min(fastest, total)
				slowest = max(slowest, total)
			}
		}
		fitting := min(o.fittingRuns(runs, fastest, slowest), most)
		if batches++; fitting >= 2*runs {
			runs, batches = fitting, 0
			clear(samples)
		}
	}
	return costs, nil
}

// hopeless is how many times slower than another peer a peer must be to run no further batches.
const hopeless = 20

// dropSlowPeers removes the peers that cannot be the better one. They would keep the batches so
// short that the other servers' times are mostly those of waking up.
func dropSlowPeers(sessions []*session, totals []time.Duration) {
	isPeer := func(i int) bool { return sessions[i] != nil && sessions[i].server.Kind != server.Ember }
	for slow := range sessions {
		for fast := range sessions {
			if isPeer(slow) && isPeer(fast) && totals[slow] > hopeless*totals[fast] {
				sessions[slow] = nil
			}
		}
	}
}

// maxOverrun is how many times Batch the slowest server may take.
const maxOverrun = 3

// fittingRuns returns the number of runs that fill a batch, given the times of an earlier one. The
// fastest server decides, because waking up can cost another a millisecond. If that counted, a
// cheap row would stay at one run, and measure nothing else.
func (o Options) fittingRuns(runs int, fastest, slowest time.Duration) int {
	return int(min(time.Duration(runs)*o.Batch/max(fastest, slowest/maxOverrun), maxRuns))
}

// mean returns the mean of each figure. A median would hide the work that only some batches do,
// such as a garbage collection or the growth of a table.
func mean(samples []Cost) Cost {
	var sum Cost
	for _, c := range samples {
		sum.CPU += c.CPU
		sum.Stall += c.Stall
		sum.LogBytes += c.LogBytes
	}
	count := len(samples)
	return Cost{CPU: sum.CPU / time.Duration(count), Stall: sum.Stall / time.Duration(count), LogBytes: sum.LogBytes / count}
}

// measureBatch runs a row several times. It returns the cost of one run, and the CPU time of the
// whole batch with its preparation.
func (s *session) measureBatch(ctx context.Context, r row, runs int, logged bool) (cost Cost, total time.Duration, err error) {
	defer func() { s.runs += runs }()
	// clock returns the server's CPU time once it is idle. It does nothing after an error.
	clock := func() (used time.Duration) {
		if err == nil {
			used, err = s.server.IdleClock(ctx)
		}
		return used
	}
	logSize := func() (size int) {
		if err == nil && logged {
			size, err = s.logSize()
		}
		return size
	}
	start := clock()
	err = errors.Join(err, s.run(ctx, r.prepare, runs))
	requests, logBefore := s.encode(r.measured, runs), logSize()
	before := clock()
	if err == nil && runs == 1 {
		cost.Stall, err = s.exchangeWithProbe(requests)
	} else if err == nil {
		_, err = s.main.exchange(requests)
	}
	after := clock()
	cost.CPU, cost.LogBytes = max((after-before)/time.Duration(runs), 1), (logSize()-logBefore)/runs
	if runs > 1 {
		cost.Stall = cost.CPU
	}
	if r.createsKeys() {
		_, failure := s.main.exchange(s.encode(parseSteps("DEL w:$i ; SELECT 1 ; DEL w:$i ; SELECT 0"), runs))
		err = errors.Join(err, failure)
	}
	return cost, after - start, err
}

// probePause is the time between two requests of the probe.
const probePause = time.Millisecond

// exchangeWithProbe sends requests, while another client asks for a reply again and again. It
// returns the longest that the server was busy between two of those replies. That is the lesser of
// the elapsed time, which includes other processes, and the CPU time, which includes other threads.
func (s *session) exchangeWithProbe(requests []byte) (stall time.Duration, err error) {
	last, err := s.server.Clock()
	if err != nil {
		return 0, err
	}
	lastAt := time.Now()
	done := make(chan error, 1)
	go func() {
		_, err := s.main.exchange(requests)
		done <- err
	}()
	for finished := false; !finished; {
		select {
		case err = <-done:
			finished = true
		case <-time.After(probePause):
		}
		// Ask also after the last reply, because a server may send that before it writes to others.
		if _, err := s.probe.exchange(nil); err != nil {
			return 0, err
		}
		now, failure := s.server.Clock()
		if failure != nil {
			return 0, failure
		}
		stall = max(stall, min(now-last, time.Since(lastAt)))
		last = now
		lastAt = time.Now()
	}
	return stall, err
}

var logSizeField = regexp.MustCompile(`aof_current_size:(\d+)`)

func (s *session) logSize() (int, error) {
	info, err := s.probe.exchange([]byte("INFO persistence\r\n"))
	if err != nil {
		return 0, err
	}
	field := logSizeField.FindStringSubmatch(info)
	if field == nil {
		return 0, errors.New("INFO has no aof_current_size")
	}
	return strconv.Atoi(field[1])
}
