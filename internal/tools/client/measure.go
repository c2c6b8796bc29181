package client

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// latencyPause is the time between two samples of --latency.
const latencyPause = 10 * time.Millisecond

// measureLatency runs --latency. On a terminal it goes on until Ctrl-C. Otherwise it prints one
// line after the interval.
func (s *session) measureLatency() error {
	if err := s.connect(); err != nil {
		return err
	}
	least, most, total := time.Duration(math.MaxInt64), time.Duration(0), time.Duration(0)
	end := time.Now().Add(cmp.Or(s.options.Interval.Duration, time.Second))
	for count := 1; ; count++ {
		began := time.Now()
		if _, err := s.call(context.Background(), []string{"PING"}); err != nil {
			return err
		}
		took := time.Since(began)
		least, most, total = min(least, took), max(most, took), total+took
		figures := []any{least.Milliseconds(), most.Milliseconds(), total.Seconds() * 1000 / float64(count), count}
		switch {
		case !s.raw:
			if err := s.print(fmt.Sprintf("\x1b[0G\x1b[2Kmin: %d, max: %d, avg: %.2f (%d samples)", figures...)); err != nil {
				return err
			}
		case time.Now().After(end):
			return s.print(fmt.Sprintf("%d %d %.2f %d\n", figures...))
		}
		pause(context.Background(), latencyPause)
	}
}

// typeTally is what --bigkeys has found of one type.
type typeTally struct {
	name string
	// sizeCommand returns the size of a key in units.
	sizeCommand, units string

	keys, total int64
	// biggest is the size of biggestKey, which is quoted, or nil if there is none.
	biggest    int64
	biggestKey []byte
}

// keyTally is a run of --bigkeys.
type keyTally struct {
	types []typeTally
	// expected is the number of keys at the start. keyBytes is the length of the names of all sampled.
	expected, sampled, keyBytes int64
}

// findBigKeys runs --bigkeys.
func (s *session) findBigKeys() error {
	size, err := s.call(context.Background(), []string{"DBSIZE"})
	switch {
	case err != nil:
		return err
	case size.IsError():
		return fmt.Errorf("Couldn't determine DBSIZE: %s", size.Str)
	}
	t := &keyTally{expected: size.Int, types: []typeTally{
		{name: "list", sizeCommand: "LLEN", units: "items"}, {name: "hash", sizeCommand: "HLEN", units: "fields"},
		{name: "stream", sizeCommand: "XLEN", units: "entries"}, {name: "string", sizeCommand: "STRLEN", units: "bytes"},
		{name: "set", sizeCommand: "SCARD", units: "members"}, {name: "zset", sizeCommand: "ZCARD", units: "members"},
	}}
	fmt.Fprint(s.stdout, "\n# Scanning the keys for the biggest and the average size of each type.\n"+
		"# With -i 0.1, the client sleeps 0.1 s after every 100 pages.\n\n")
	if _, err := s.call(context.Background(), []string{"READONLY"}); err != nil { // only a replica in a cluster needs it
		return err
	}
	if err := s.scanPages(100, func(keys []resp.Value) error { return s.tallyPage(t, keys) }); err != nil {
		return err
	}
	return s.print(t.summary())
}

// tallyPage asks for the types and then for the sizes of some keys.
func (s *session) tallyPage(t *keyTally, keys []resp.Value) error {
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, []string{"TYPE", string(key.Str)})
	}
	names, err := s.pipeline(commands)
	if err != nil {
		return err
	}
	commands = nil
	var types []*typeTally
	for i, name := range names {
		if name.IsError() {
			return fmt.Errorf("TYPE returned an error: %s", name.Str)
		}
		if at := slices.IndexFunc(t.types, func(kind typeTally) bool { return kind.name == string(name.Str) }); at >= 0 {
			types = append(types, &t.types[at])
			commands = append(commands, []string{t.types[at].sizeCommand, string(keys[i].Str)})
		}
	}
	sizes, err := s.pipeline(commands)
	percent := min(100, 100*ratio(t.sampled, t.expected))
	for i, size := range sizes {
		kind, key := types[i], commands[i][1]
		if size.IsError() {
			fmt.Fprintf(s.stderr, "Warning:  %s on %s failed (may have changed type)\n", kind.sizeCommand, appendQuoted(nil, []byte(key)))
			continue
		}
		t.sampled, t.keyBytes = t.sampled+1, t.keyBytes+int64(len(key))
		kind.keys, kind.total = kind.keys+1, kind.total+size.Int
		if size.Int > kind.biggest {
			kind.biggest, kind.biggestKey = size.Int, appendQuoted(nil, []byte(key))
			fmt.Fprintf(s.stdout, "[%05.2f%%] Biggest %-6s found so far %s with %d %s\n",
				percent, kind.name, kind.biggestKey, size.Int, kind.units)
		}
	}
	return err
}

// pipeline sends commands at once, and returns their replies.
func (s *session) pipeline(commands [][]string) ([]resp.Value, error) {
	var encoded []byte
	for _, command := range commands {
		encoded = respclient.AppendCommand(encoded, command...)
	}
	if err := s.node.Send(encoded); err != nil {
		return nil, s.lose(err)
	}
	replies := make([]resp.Value, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = s.receive(context.Background()); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

func (t *keyTally) summary() string {
	text := fmt.Appendf(nil, "\n-------- summary -------\n\nSampled %d keys in the keyspace!\n", t.sampled)
	text = fmt.Appendf(text, "Total key length in bytes is %d (avg len %.2f)\n\n", t.keyBytes, ratio(t.keyBytes, t.sampled))
	for _, kind := range t.types {
		if kind.biggestKey != nil {
			text = fmt.Appendf(text, "Biggest %6s found %s has %d %s\n", kind.name, kind.biggestKey, kind.biggest, kind.units)
		}
	}
	text = append(text, '\n')
	for _, kind := range t.types {
		text = fmt.Appendf(text, "%d %ss with %d %s (%05.2f%% of keys, avg size %.2f)\n",
			kind.keys, kind.name, kind.total, kind.units, 100*ratio(kind.keys, t.sampled), ratio(kind.total, kind.keys))
	}
	return string(text)
}

// ratio returns 0 if whole is 0.
func ratio(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}
