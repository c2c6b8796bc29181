package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// WriteProfile writes a pprof profile of the given duration. name is "profile" for CPU or "allocs"
// for allocations.
func (s *Server) WriteProfile(ctx context.Context, name string, duration time.Duration, out io.Writer) error {
	body, err := s.get(ctx, "/debug/pprof/"+name+"?seconds="+strconv.Itoa(int(duration/time.Second)))
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.Copy(out, body)
	return err
}

// Collect makes the node collect its garbage now.
func (s *Server) Collect(ctx context.Context) error {
	body, err := s.get(ctx, "/debug/pprof/heap?gc=1")
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.Copy(io.Discard, body)
	return err
}

// Collector holds a node's garbage collection statistics since it started.
type Collector struct {
	Cycles int64
	// Processor is the collector's CPU time on all processors, including idle ones. Go updates it
	// at the end of each cycle.
	Processor time.Duration
	// Pauses is a histogram of the stop-the-world pauses.
	Pauses []Pause
}

// Pause is one bucket of that histogram.
type Pause struct {
	// AtMost is the bucket's upper bound.
	AtMost time.Duration
	Count  int64
}

// ReadCollector asks the node for the state of its garbage collector.
func (s *Server) ReadCollector(ctx context.Context) (Collector, error) {
	body, err := s.get(ctx, "/debug/metrics")
	if err != nil {
		return Collector{}, err
	}
	defer body.Close()
	return parseCollector(body)
}

// parseCollector reads the metrics that package runtime/metrics describes.
func parseCollector(body io.Reader) (Collector, error) {
	var metrics struct {
		Cycles  *int64   `json:"/gc/cycles/total:gc-cycles"`
		Seconds *float64 `json:"/cpu/classes/gc/total:cpu-seconds"`
		Pauses  []struct {
			AtMost float64 `json:"at_most"`
			Count  int64   `json:"count"`
		} `json:"/sched/pauses/total/gc:seconds"`
	}
	if err := json.NewDecoder(body).Decode(&metrics); err != nil {
		return Collector{}, fmt.Errorf("the node's metrics: %w", err)
	}
	if metrics.Cycles == nil || metrics.Seconds == nil || metrics.Pauses == nil {
		return Collector{}, errors.New("the node's metrics have no garbage collector data")
	}
	c := Collector{Cycles: *metrics.Cycles, Processor: seconds(*metrics.Seconds)}
	for _, p := range metrics.Pauses {
		c.Pauses = append(c.Pauses, Pause{AtMost: seconds(p.AtMost), Count: p.Count})
	}
	return c, nil
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// LongestPause returns the upper bound of the longest pause since the state earlier, or 0 if there
// was none.
func (c Collector) LongestPause(earlier Collector) time.Duration {
	before := map[time.Duration]int64{}
	for _, p := range earlier.Pauses {
		before[p.AtMost] = p.Count
	}
	longest := time.Duration(0)
	for _, p := range c.Pauses {
		if p.Count > before[p.AtMost] {
			longest = max(longest, p.AtMost)
		}
	}
	return longest
}

var errNoProfiles = errors.New("only embernode offers profiles")

// get sends a request to the node's pprof port. The caller closes the body.
func (s *Server) get(ctx context.Context, path string) (io.ReadCloser, error) {
	if s.profiles == 0 {
		return nil, errNoProfiles
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address(s.profiles)+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("%s: %s", path, response.Status), response.Body.Close())
	}
	return response.Body, nil
}
