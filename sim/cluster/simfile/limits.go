package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// The limits of a file. They keep a run within the memory of a workstation, and within hours of CPU time.
const (
	maxNodes     = 1100
	maxClients   = 1000
	maxZones     = 64
	maxDuration  = 24 * time.Hour
	maxNodeTime  = 500 * time.Hour // the duration times the nodes
	maxTransfer  = 6 * time.Hour   // of the data of one shard
	maxEvents    = 100_000
	maxRequests  = 500_000
	maxRetries   = 1000
	maxRetryTime = 10 * time.Minute
	maxBackoff   = time.Minute
	maxValue     = 8 << 20
	maxCopies    = 1 << 30 // bytes written, times the members of a shard plus one for the history
)

// finishRun decides when the run ends, and checks that it plays every line and is not too large.
func (f *File) finishRun() error {
	end, err := f.chooseEnd()
	if err != nil {
		return err
	}
	f.config.Chaos = end
	f.line = f.origins["duration"]
	if err := checkNodeTime(&f.config); err != nil {
		return err
	}
	var events, requests, written int64
	maxWritten := maxCopies / int64(f.shape.members+1)
	for i := range f.events {
		e := &f.events[i]
		f.line = e.line
		if events += int64(e.count()); events > maxEvents {
			return fmt.Errorf("the run would have more than %d faults and commands", maxEvents)
		}
		if e.needsOperator() {
			f.config.Operators = max(f.config.Operators, e.operators)
		}
		if e.earliest < warmUp && e.input == nil && f.server != nil {
			f.warn(e.line, "the cluster is still starting before %v, so its replicas may not be in sync yet", warmUp)
		}
	}
	for i := range f.loads {
		l := &f.loads[i]
		f.line = l.line
		if requests += l.requests(end); requests > maxRequests {
			return fmt.Errorf("%d requests in %v are too many to simulate: the limit is %d, so lower the rate or shorten the run",
				requests, end, maxRequests)
		}
		if written += l.written(end); written > maxWritten {
			return fmt.Errorf("%d MB of writes in %v are too much to simulate: the limit is %d MB, so lower the rate or the value's size",
				written>>20, end, maxWritten>>20)
		}
	}
	for _, condition := range f.config.Expect {
		if strings.HasPrefix(condition, "transfer") && f.config.Data.Bytes == 0 {
			f.line = f.origins["expect "+condition]
			return errors.New("transfer measures only the data of a line such as: data 10GB")
		}
	}
	f.line = 0
	f.warnOfIdleOptions()
	if len(f.notModelled) > 0 {
		f.warn(f.origins["nodes"], "the simulation does not model these settings: %s", strings.Join(f.notModelled, ", "))
	}
	_, err = cluster.NewScript(f.Name, f.config, f.drawEvents(0))
	return err
}

// warnOfIdleOptions names the options that have an effect only together with lines that the file lacks.
func (f *File) warnOfIdleOptions() {
	cutsPower := func(e event) bool {
		return e.fault.Kind == sim.FaultCrash || e.fault.Kind == sim.FaultWipe || e.input != nil
	}
	if f.config.PowerLoss != sim.PowerLossDrawn && !slices.ContainsFunc(f.events, cutsPower) {
		f.warn(f.origins["network"], "crash has no effect, because no node loses power")
	}
	hasZone := func(c cluster.ClientConfig) bool { return c.Zone > 0 }
	strikesZone := func(e event) bool { return e.fault.Kind.Network() && (e.hosts.isZones || e.peers.isZones) }
	if slices.ContainsFunc(f.config.Clients, hasZone) && len(f.config.Distances) == 0 && !slices.ContainsFunc(f.events, strikesZone) {
		f.warn(f.origins["clients"], "the clients' zones have no effect without a latency between zones or a network fault of a zone")
	}
}

// chooseEnd returns the file's duration, or else a time after all its lines.
func (f *File) chooseEnd() (time.Duration, error) {
	last := warmUp
	reach := func(line int, start, end time.Duration) error {
		f.line = line
		last = max(last, end)
		switch {
		case f.duration != 0 && (start >= f.duration || end > f.duration):
			return fmt.Errorf("this goes on until %v, but the run ends at %v: raise its duration", max(start, end), f.duration)
		case end > maxDuration || end < 0:
			return fmt.Errorf("this goes on for too long to simulate: the limit is %v", maxDuration)
		}
		return nil
	}
	for i := range f.events {
		e := &f.events[i]
		if e.every > maxDuration/time.Duration(e.times) { // lastStart might overflow
			return 0, reach(e.line, 0, -1)
		}
		if err := reach(e.line, e.lastStart(), e.lastStart()+e.fault.For+e.down); err != nil {
			return 0, err
		}
	}
	for _, l := range f.loads {
		if err := reach(l.line, l.from, max(l.from, l.until)); err != nil {
			if l.line == 0 { // the default clients
				f.line = f.origins["duration"]
				err = fmt.Errorf("the run would end before its clients begin, at %v", l.from)
			}
			return 0, err
		}
	}
	return cmp.Or(f.duration, last+aftermath), nil
}

func checkNodeTime(config *cluster.Config) error {
	if most := maxNodeTime / time.Duration(len(config.Nodes)); config.Chaos > most {
		return fmt.Errorf("%v is too long to simulate: the limit for %d nodes is %v", config.Chaos, len(config.Nodes),
			most.Round(time.Minute))
	}
	return nil
}

func (f *File) warn(line int, format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf("%s, line %d: ", f.path, line)+fmt.Sprintf(format, args...))
}
