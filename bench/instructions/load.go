package main

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/settings"
)

const (
	clients       = 4
	pipelined     = 16   // commands per client and batch
	numbers       = 1000 // few enough keys to stay in the CPU caches
	batches       = 100  // measured batches per command
	warmUpBatches = 10   // unmeasured batches, for one-time setup

	wall = 1_767_225_600_000 // 2026-01-01
)

// workload is a command to measure. command and fill contain placeholders; see wordFor.
type workload struct {
	name, command string
	// fill, if set, runs once per number to create the command's data.
	fill string
}

var commands = []workload{
	{name: "GET", command: "GET KEY", fill: "SET KEY VALUE"},
	{name: "SET", command: "SET KEY VALUE"},
	{name: "INCR", command: "INCR COUNT", fill: "SET COUNT 100000"},
	{name: "EXPIRE", command: "EXPIRE KEY 100000"},
	{name: "MGET of 10", command: "MGET" + strings.Repeat(" TAGGED", 10), fill: "SET TAGGED VALUE"},
	{name: "HGET", command: "HGET HASH ELEMENT", fill: "HSET HASH ELEMENT VALUE"},
	{name: "ZADD", command: "ZADD ZSET NUMBER ELEMENT", fill: "ZADD ZSET NUMBER ELEMENT"},
	{name: "LPUSH", command: "LPUSH LIST KEY", fill: "LPUSH LIST KEY"},
	{name: "LPOP", command: "LPOP LIST"},
	{name: "HSET", command: "HSET HASH ELEMENT VALUE"},
	{name: "HSET, large hash", command: "HSET LARGE KEY VALUE", fill: "HSET LARGE KEY VALUE"},
	{name: "LPUSH, small list", command: "LPUSH SHORT KEY"},
	{name: "ZRANGE", command: "ZRANGE BIG 0 9", fill: "ZADD BIG NUMBER KEY"},
	{name: "ZADD, large set", command: "ZADD BIG NUMBER KEY"},
	{name: "XADD", command: "XADD STREAM * field VALUE", fill: "XADD STREAM * field VALUE"},
	// These are the last, because the setting stays. The other workloads have made the keyspace larger.
	{name: "GET, many keys", command: "GET KEY"},
	{name: "GET, slot stats", command: "GET KEY", fill: "CONFIG SET cluster-slot-stats-enabled yes"},
}

// wordFor expands a placeholder for the given number. Collections have ten elements each.
func wordFor(word string, number int) string {
	switch word {
	case "KEY":
		return fmt.Sprintf("key:%012d", number)
	case "COUNT":
		return fmt.Sprintf("cnt:%012d", number)
	case "TAGGED":
		return fmt.Sprintf("{tag}:%010d", number)
	case "HASH", "ZSET", "SHORT":
		return fmt.Sprintf("%s:%011d", word, number/10)
	case "ELEMENT":
		return fmt.Sprintf("element:%d", number%10)
	case "NUMBER":
		return strconv.Itoa(number)
	case "VALUE":
		return strings.Repeat("v", 64)
	}
	return word
}

// load drives a node as embernode does, but without a clock, a socket or a disk.
type load struct {
	node  *core.Node
	now   time.Duration
	draws *random.Stream
	// persisted is the data log position last reported as durable.
	persisted uint64
	// words caches each placeholder's encoded argument, by number.
	words map[string][]string
}

// execute runs all workloads in this process, first without and then with a data log. Each
// workload's measured part lies between countingBegins and countingEnds.
func execute() error {
	debug.SetGCPercent(-1) // collections would be charged to arbitrary commands
	for _, dataLog := range []bool{false, true} {
		l, err := newLoad(dataLog)
		if err != nil {
			return err
		}
		for _, c := range commands {
			if err := l.count(c); err != nil {
				return err
			}
		}
		runtime.GC()
	}
	return nil
}

func (l *load) count(c workload) error {
	if c.fill != "" {
		for number := range numbers {
			if err := l.do(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: l.appendRequest(nil, c.fill, func() int { return number })}}}); err != nil {
				return err
			}
		}
	}
	events := make([]*core.ClientBatch, warmUpBatches+batches)
	for i := range events {
		events[i] = l.batch(c.command)
	}
	for _, batch := range events[:warmUpBatches] {
		if err := l.do(batch); err != nil {
			return err
		}
	}
	countingBegins()
	defer countingEnds()
	for _, batch := range events[warmUpBatches:] {
		if err := l.do(batch); err != nil {
			return err
		}
	}
	return nil
}

// Callgrind dumps and resets its counters whenever one of these functions is called.

//go:noinline
func countingBegins() {}

//go:noinline
func countingEnds() {}

// newLoad returns a load whose node owns all slots.
func newLoad(dataLog bool) (*load, error) {
	options := core.DefaultOptions()
	options.Announce = core.Announce{Host: "127.0.0.1", ClientPort: 7000, BusPort: 17000}
	options.Random = random.New(1)
	if dataLog {
		chosen := settings.Default()
		chosen.AppendOnly, chosen.AppendFsync = true, settings.FsyncEverySecond
		options.Settings, options.DataLog = &chosen, true
	}
	var elapsed time.Duration
	options.Elapsed = func() time.Duration { elapsed += time.Microsecond; return elapsed }
	node, err := core.New(options, core.Recovered{})
	if err != nil {
		return nil, err
	}
	l := &load{node: node, now: time.Second, draws: random.New(2), words: map[string][]string{}}
	events := []core.Event{&core.Start{}}
	if dataLog {
		events = append(events, &core.DataRecords{End: true})
	}
	for client := range clients {
		events = append(events, &core.ClientOpened{Client: core.ClientID(client)})
	}
	events = append(events, &core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte("CLUSTER ADDSLOTSRANGE 0 16383\r\n")}}})
	for _, event := range events {
		if err := l.do(event); err != nil {
			return nil, err
		}
	}
	if !node.Serving() {
		return nil, errors.New("the node does not serve its slots")
	}
	return l, nil
}

// do steps the node with an event and then reports its appends as durable: the node log's
// immediately, and the data log's every 100 records.
func (l *load) do(event core.Event) error {
	var own, data uint64
	l.now += time.Microsecond
	for _, effect := range l.node.Step(core.Clock{Now: l.now, Wall: wall}, event) {
		switch {
		case effect.Kind == core.Reply && effect.Bytes[0] == '-':
			return fmt.Errorf("a command was refused: %q", effect.Bytes)
		case effect.Kind == core.Append && effect.Log == core.DataLog:
			data = effect.Position
		case effect.Kind == core.Append:
			own = effect.Position
		}
	}
	if own > 0 {
		return l.do(&core.Persisted{Log: core.NodeLog, Position: own})
	}
	if data >= l.persisted+100 {
		l.persisted = data
		return l.do(&core.Persisted{Log: core.DataLog, Position: data})
	}
	return nil
}

// batch returns one pipeline of commands from each client.
func (l *load) batch(command string) *core.ClientBatch {
	batch := &core.ClientBatch{Inputs: make([]core.ClientInput, clients)}
	for client := range batch.Inputs {
		var commands []byte
		for range pipelined {
			commands = l.appendRequest(commands, command, func() int { return l.draws.IntN(numbers) })
		}
		batch.Inputs[client] = core.ClientInput{Client: core.ClientID(client), Bytes: commands}
	}
	return batch
}

// appendRequest appends a command in RESP. It draws a separate number for each placeholder.
func (l *load) appendRequest(to []byte, command string, number func() int) []byte {
	words := strings.Split(command, " ")
	to = fmt.Appendf(to, "*%d\r\n", len(words))
	for _, word := range words {
		if l.words[word] == nil {
			for number := range numbers {
				argument := wordFor(word, number)
				l.words[word] = append(l.words[word], fmt.Sprintf("$%d\r\n%s\r\n", len(argument), argument))
			}
		}
		to = append(to, l.words[word][number()]...)
	}
	return to
}
