package simfile

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// load is a line of clients. They send GET and SET at a steady rate, whether or not earlier
// requests have been answered, as the users of an application do.
type load struct {
	line   int
	hosts  []string
	rate   int64 // requests per second, of all the clients together
	writes int   // in parts per million
	value  int64 // in bytes
	keys   int
	// skew is the share of the requests, in parts per million, that go to the first hotKeys keys.
	skew, hotKeys int
	from, until   time.Duration // until is 0 for the end of the run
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
	client := cluster.ClientConfig{Depth: 1000, Cache: cluster.CacheRight, Policy: advisedPolicy}
	policy := &client.Policy
	var zones []string
	err = parseOptions(words[1:], []option{
		{"rate", into(&l.rate, parseRate)},
		{"writes", into(&l.writes, parseShare)},
		{"value", into(&l.value, parseSize)},
		{"keys", into(&l.keys, between(1, maxRequests))},
		{"skew", into(&l.skew, parseShare)},
		{"hot-keys", into(&l.hotKeys, between(1, maxRequests))},
		{"timeout", into(&client.Timeout, parsePositiveTime)},
		{"connect-timeout", into(&policy.ConnectTimeout, parsePositiveTime)},
		{"retry", func(text string) error { return setRetry(policy, text) }},
		{"backoff", into(&policy.Backoff, parsePositiveTime)},
		{"reload", func(text string) error { return setReload(policy, text) }},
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
	case l.hotKeys > 0 && l.skew == 0:
		return errors.New("hot-keys needs their share of the requests, as in: skew=90%")
	case l.skew > 0 && max(l.hotKeys, 1) >= l.keys:
		return errors.New("with skew, there must be more keys than hot-keys")
	case policy.Backoff < time.Millisecond || policy.Backoff > maxBackoff:
		return fmt.Errorf("the backoff must be from 1ms to %v", maxBackoff)
	}
	l.hotKeys = max(l.hotKeys, 1)
	policy.ConnectTimeout = cmp.Or(policy.ConnectTimeout, max(time.Second, client.Timeout/3))
	for i := range count {
		client.Number = len(f.config.Clients) + 1
		if len(zones) > 0 {
			if client.Zone, err = f.findZone(zones[i%len(zones)]); err != nil {
				return err
			}
		}
		f.config.Clients = append(f.config.Clients, client)
		f.config.Settle = max(f.config.Settle, 2*patience(&client)) // a request may be tried until it fails
		l.hosts = append(l.hosts, clientName(client.Number))
	}
	f.loads = append(f.loads, l)
	return nil
}

// advisedPolicy is what docs/store/connecting.md advises.
var advisedPolicy = cluster.ClientPolicy{RetryFor: 20 * time.Second, Backoff: 500 * time.Millisecond, ReloadOnFailure: true}

// setRetry parses a time such as 20s, or a count such as 3x.
func setRetry(policy *cluster.ClientPolicy, text string) (err error) {
	policy.RetryFor = 0
	if count, isCount := strings.CutSuffix(text, "x"); isCount {
		policy.Retries, err = between(0, maxRetries)(count)
		return err
	}
	if policy.RetryFor, err = parseTime(text); err != nil || policy.RetryFor > maxRetryTime {
		return fmt.Errorf("the value must be a time of up to %v, or a count such as 3x", maxRetryTime)
	}
	return nil
}

// setReload parses a list of the occasions on which a client reloads its slots, such as failure,30s.
func setReload(policy *cluster.ClientPolicy, text string) (err error) {
	policy.ReloadOnFailure = false
	for word := range strings.SplitSeq(text, ",") {
		switch word {
		case "moved": // every client does
		case "failure":
			policy.ReloadOnFailure = true
		default:
			if policy.ReloadEvery != 0 {
				return errors.New("the value can have only one interval, as in failure,30s")
			}
			if policy.ReloadEvery, err = parsePositiveTime(word); err != nil {
				return errors.New("the value must be failure, an interval such as 30s, both as in failure,30s, or moved")
			}
		}
	}
	return nil
}

// patience returns how long a client may try one request. It counts a long timeout as two minutes,
// because TCP retransmits by then, and a healed node answers or closes the connection.
func patience(client *cluster.ClientConfig) time.Duration {
	attempt := min(cmp.Or(client.Timeout, 3*time.Second), 2*time.Minute) + client.Policy.Backoff
	return client.Policy.RetryFor + time.Duration(client.Policy.Retries+1)*attempt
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
		key := prefix + strconv.Itoa(l.drawKey(source))
		in.Args = []string{"GET", key}
		if source.Chance(l.writes) {
			in.Args = []string{"sized", size, "SET", key, strconv.Itoa(i) + ","}
		}
	}
	return inputs
}

// drawKey returns the number of a key.
func (l *load) drawKey(source *random.Stream) int {
	switch {
	case l.skew == 0:
		return source.IntN(l.keys)
	case source.Chance(l.skew):
		return source.IntN(l.hotKeys)
	}
	return l.hotKeys + source.IntN(l.keys-l.hotKeys)
}
