package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// load is a line of clients. They send GET and SET at a steady rate, whether or not earlier
// requests have been answered, as the users of an application do.
type load struct {
	line        int
	hosts       []string
	rate        int64 // requests per second, of all the clients together
	writes      int   // in parts per million
	value       int64 // in bytes
	keys        int
	from, until time.Duration // until is 0 for the end of the run
}

// parseClients parses "clients 50 rate=2000/s writes=50% value=1kB".
func (f *File) parseClients(words []string) error {
	if len(words) == 0 {
		return errors.New("the number of clients must come first, as in: clients 10 rate=1000/s")
	}
	count, err := between(1, maxClients)(words[0])
	if err != nil {
		return err
	}
	if len(f.config.Clients)+count > maxClients {
		return fmt.Errorf("a run can have at most %d clients", maxClients)
	}
	l := load{line: f.line, rate: 200, writes: 500_000, value: 100, keys: 1000, from: warmUp}
	client := cluster.ClientConfig{Depth: 1000, Cache: cluster.CacheRight}
	var zones []string
	err = parseOptions(words[1:], []option{
		{"rate", into(&l.rate, parseRate)},
		{"writes", into(&l.writes, parseShare)},
		{"value", into(&l.value, parseSize)},
		{"keys", into(&l.keys, between(1, maxRequests))},
		{"timeout", into(&client.Timeout, parsePositiveTime)},
		{"zones", into(&zones, parseList)},
		{"zone", into(&zones, parseList)},
		{"from", into(&l.from, parseTime)},
		{"until", into(&l.until, parsePositiveTime)},
	}, nil, nil)
	switch {
	case err != nil:
		return err
	case l.rate < 1 || l.rate > maxRequests:
		return fmt.Errorf("the rate must be from 1/s to %d/s", maxRequests)
	case l.value < 1 || l.value > maxValue:
		return fmt.Errorf("the value must be from 1B to %dMB", maxValue>>20)
	case l.until != 0 && l.until <= l.from:
		return fmt.Errorf("the clients would stop before they begin, at %v", l.from)
	case count < len(zones):
		return fmt.Errorf("zone %s would have no client", zones[count])
	}
	for i := range count {
		client.Number = len(f.config.Clients) + 1
		if len(zones) > 0 {
			if client.Zone, err = f.findZone(zones[i%len(zones)]); err != nil {
				return err
			}
		}
		f.config.Clients = append(f.config.Clients, client)
		l.hosts = append(l.hosts, clientName(client.Number))
	}
	f.loads = append(f.loads, l)
	return nil
}

func clientName(number int) string { return "client-" + strconv.Itoa(number) }

// requests returns how many requests the clients send in a run that ends at a time.
func (l *load) requests(end time.Duration) int64 {
	return l.rate * (cmp.Or(l.until, end) - l.from).Milliseconds() / 1000
}

// written returns about how many bytes they write.
func (l *load) written(end time.Duration) int64 {
	return l.requests(end) * int64(l.writes) / random.Million * l.value
}

// draw returns the requests. Each value is unique as far as its size allows, which keeps the check
// of linearizability fast. group separates the keys of the lines.
func (l *load) draw(source *random.Stream, group int, end time.Duration) []sim.Input {
	inputs := make([]sim.Input, l.requests(end))
	prefix, size := fmt.Sprintf("k%d.", group), strconv.FormatInt(l.value, 10)
	for i := range inputs {
		in := &inputs[i]
		in.At = l.from + (time.Duration(i)*time.Second+source.Duration(0, time.Second-1))/time.Duration(l.rate)
		in.Host = l.hosts[source.IntN(len(l.hosts))]
		key := prefix + strconv.Itoa(source.IntN(l.keys))
		in.Args = []string{"GET", key}
		if source.Chance(l.writes) {
			in.Args = []string{"sized", size, "SET", key, strconv.Itoa(i) + ","}
		}
	}
	return inputs
}
