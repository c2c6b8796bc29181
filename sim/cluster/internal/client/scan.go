package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// scan is one iteration over the keys of a node.
type scan struct {
	facts.Scan
	Side
	end time.Duration
	// options are those of SCAN.
	options []string
	// cursor is the cursor for the next call.
	cursor string
}

// parseScan parses a key and the options COUNT, TYPE string, and MATCH with a prefix.
func parseScan(args []string) (SideTask, error) {
	if len(args)%2 == 0 {
		return nil, errors.New("scan takes a key and the options of SCAN")
	}
	s := &scan{Side: Side{Route: args[0]}, options: args[1:], cursor: "0"}
	for i := 0; i < len(s.options); i += 2 {
		switch value := s.options[i+1]; s.options[i] {
		case "COUNT":
			if count, err := strconv.Atoi(value); err != nil || count < 1 {
				return nil, fmt.Errorf("invalid scan COUNT %q", value)
			}
		case "TYPE":
			if value != "string" {
				return nil, fmt.Errorf("a scan supports only TYPE string, not %q", value)
			}
		case "MATCH":
			prefix, ok := strings.CutSuffix(value, "*")
			if !ok || strings.ContainsAny(prefix, `*?[\`) {
				return nil, fmt.Errorf("a scan's pattern must be a prefix followed by *, not %q", value)
			}
			s.Prefix = prefix
		default:
			return nil, fmt.Errorf("unsupported scan option %q", s.options[i])
		}
	}
	return s, nil
}

func (s *scan) Start() {
	s.lost = s.retry
	s.ask()
}

// ask sends the next call, to the node that answered the earlier ones.
func (s *scan) ask() {
	if s.conn == nil || s.conn.dropped { // it may have closed between calls
		s.Reserve(s.Target())
		s.conn.log.Snapshotting = true
		s.task.target = s.conn.address
	}
	s.Ask(s.scanned, append([]string{"SCAN", s.cursor}, s.options...)...)
}

// scanned records a page, and continues at once or after a delay.
func (s *scan) scanned(reply *resp.Value) {
	if reply.IsError() {
		s.stop() // the node refuses the client or is not ready
		return
	}
	if reply.Kind != resp.KindArray || len(reply.Array) != 2 || reply.Array[1].Kind != resp.KindArray {
		s.CannotUse(reply, "SCAN")
		return
	}
	step := facts.ScanStep{Sent: s.Last()}
	for i := range reply.Array[1].Array {
		step.Keys = append(step.Keys, string(reply.Array[1].Array[i].Str))
	}
	s.Steps = append(s.Steps, step)
	s.cursor = string(reply.Array[0].Str)
	s.Complete = s.cursor == "0"
	if s.Complete {
		s.stop()
	} else if draw := s.Draw(); draw.Chance(random.Million / 4) {
		s.Sleep(draw.Exponential(50*time.Millisecond), s.ask)
	} else {
		s.ask()
	}
}

// retry repeats a call with the last cursor, which is valid on any connection.
func (s *scan) retry() {
	s.task.retries++
	if s.task.retries > maxRetries {
		s.stop()
		return
	}
	s.Sleep(s.client.backoff(s.task), s.ask)
}

func (s *scan) stop() {
	s.end = s.Env.Now()
	s.Release()
	s.Finish()
}

func (s *scan) Record(h *facts.History) { h.Scans = append(h.Scans, &s.Scan) }

func (s *scan) Describe() string {
	keys := 0
	for i := range s.Steps {
		keys += len(s.Steps[i].Keys)
	}
	outcome := "gave up"
	if s.Complete {
		outcome = fmt.Sprintf("complete, at %v", s.end)
	}
	return fmt.Sprintf("%s %s %s → %d keys in %d calls, %s",
		workload.InputScan, s.Route, strings.Join(s.options, " "), keys, len(s.Steps), outcome)
}
