package client

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// scan is one iteration over the keys of a node.
type scan struct {
	facts.Scan
	client    int
	call, end time.Duration
	// near is the key that selects the node.
	near string
	// options are those of SCAN.
	options []string
	// cursor is the cursor for the next call.
	cursor string
	// conn is the scan's exclusive connection.
	conn *connection
}

// parseScan parses a key and the options COUNT, TYPE string, and MATCH with a prefix.
func parseScan(args []string) (*scan, error) {
	if len(args)%2 == 0 {
		return nil, errors.New("scan takes a key and the options of SCAN")
	}
	s := &scan{near: args[0], options: args[1:], cursor: "0"}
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

func validateScan(args []string) error {
	_, err := parseScan(args)
	return err
}

// newScan returns the task for a scan.
func (c *client) newScan(args []string) *task {
	s, err := parseScan(args)
	if err != nil {
		panic("cluster: ValidateInput accepted an invalid scan: " + err.Error())
	}
	s.client = c.number
	return &task{scan: s, slot: slots.Of([]byte(s.near)), keyed: true}
}

// sendScan sends a scan's next call, to the node that answered the earlier ones.
func (c *client) sendScan(t *task) {
	s := t.scan
	if !slices.Contains(c.connections, s.conn) { // the connection may have closed between calls
		s.conn = c.exclusiveConnection(c.target(t))
		s.conn.inUse = true
		s.conn.log.Snapshotting = true
		t.target = s.conn.address
	}
	s.conn.write(c, c.encode(append([]string{"SCAN", s.cursor}, s.options...)...), t)
}

// scanned handles the reply to a call.
func (c *client) scanned(t *task, reply *resp.Value) {
	s := t.scan
	if reply.Kind == resp.KindError {
		c.endScan(t) // the node refuses the client or is not ready
		return
	}
	if reply.Kind != resp.KindArray || len(reply.Array) != 2 || reply.Array[1].Kind != resp.KindArray {
		c.cannotUse(s.conn.address, reply, "SCAN")
		return
	}
	step := facts.ScanStep{Sent: s.conn.last()}
	for i := range reply.Array[1].Array {
		step.Keys = append(step.Keys, string(reply.Array[1].Array[i].Str))
	}
	s.Steps = append(s.Steps, step)
	s.cursor = string(reply.Array[0].Str)
	if s.cursor == "0" {
		s.Complete = true
		c.endScan(t)
		return
	}
	c.continueScan(t)
}

// continueScan sends a scan's next call, at once or after a delay.
func (c *client) continueScan(t *task) {
	draw := c.random.At(c.env.Now())
	if !draw.Chance(random.Million / 4) {
		c.sendScan(t)
		return
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + draw.Exponential(50*time.Millisecond), task: t})
}

// scanLost retries with the last cursor, which is valid on any connection.
func (c *client) scanLost(t *task) {
	t.scan.conn = nil
	t.retries++
	if t.retries > maxRetries {
		c.endScan(t)
		return
	}
	c.scheduleRetry(t)
}

func (c *client) endScan(t *task) {
	s := t.scan
	if s.conn != nil {
		s.conn.inUse = false
		s.conn = nil
	}
	s.end = c.env.Now()
	c.inFlight--
}

// describe returns a line for the timeline.
func (s *scan) describe() string {
	keys := 0
	for i := range s.Steps {
		keys += len(s.Steps[i].Keys)
	}
	outcome := "gave up"
	if s.Complete {
		outcome = fmt.Sprintf("complete, at %v", s.end)
	}
	return fmt.Sprintf("%s %s %s %s → %d keys in %d calls, %s",
		clientName(s.client), workload.InputScan, s.near, strings.Join(s.options, " "), keys, len(s.Steps), outcome)
}
