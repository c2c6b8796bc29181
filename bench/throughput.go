package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// selection returns a suite that measures some workloads.
func selection(workloads func(*options) []workload) func(*bench, context.Context) ([]row, error) {
	return func(b *bench, ctx context.Context) ([]row, error) { return b.throughput(ctx, workloads(&b.options)) }
}

// throughput measures the workloads one after the other.
func (b *bench) throughput(ctx context.Context, workloads []workload) ([]row, error) {
	var rows []row
	var contenders []contender
	defer func() { stopContenders(contenders) }()
	for i, w := range workloads {
		r, err := b.newRun(ctx, w)
		if err != nil {
			return nil, err
		}
		if i == 0 || w.setup != workloads[i-1].setup {
			stopContenders(contenders)
			if contenders, err = b.startContenders(ctx, w.setup); err != nil {
				return nil, err
			}
		}
		fmt.Fprintln(b.log, r.title)
		more, err := b.compare(ctx, r, contenders)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.title, err)
		}
		rows = append(rows, more...)
	}
	// In a closed loop, the latencies mostly repeat what the rate says.
	for i, r := range rows {
		rows[i].jsonOnly = r.Figure == p50 || r.Figure == p99
	}
	return rows, nil
}

// workloadRun is a workload with the options applied.
type workloadRun struct {
	workload
	client client
	// words is the command that the generator sends.
	words   []string
	threads int
	// requests is the value of --requests, or 0 if --seconds determines the length of a run.
	requests int
}

func (b *bench) newRun(ctx context.Context, w workload) (r workloadRun, err error) {
	sized := b.options
	sized.valueSize = cmp.Or(w.valueSize, b.valueSize)
	r = workloadRun{workload: w, words: sized.words(w.command), threads: b.threads}
	r.connections = cmp.Or(w.connections, b.connections)
	r.valueSize = sized.valueSize
	if w.pipeline > 1 {
		r.title += fmt.Sprintf(", P=%d", w.pipeline)
	}
	if b.fixedRequests {
		r.requests = b.requests
	}
	name, generatorKnows := b.client, len(r.words) > 1
	noneChosen := b.client == "" && b.threads == 0
	if w.generated && generatorKnows && noneChosen {
		name = generatorName
	}
	if name == generatorName && !generatorKnows {
		return r, fmt.Errorf("the generator does not know the test %s", w.command[0])
	}
	if r.client, err = findClient(ctx, name); err != nil {
		return r, err
	}
	if !slices.Contains(b.clients, r.client.version) {
		b.clients = append(b.clients, r.client.version)
		fmt.Fprintf(b.log, "client: %s (%s)\n", r.client.version, r.client.program)
	}
	return r, nil
}

// load returns a load of the given number of requests. The generator runs for the duration instead.
// If wait is set, each pipeline ends with waitCommand.
func (r workloadRun) load(requests int, duration time.Duration, wait bool) load.Load {
	if r.client.program == generatorName {
		return load.Generator{
			Command: load.NewCommand(r.words...), Numbers: r.numbers, Connections: r.connections, Pipeline: r.pipeline, Duration: duration,
			Reconnect: r.reconnects,
		}
	}
	benchmark := load.Benchmark{
		Program: r.client.program, Command: r.command, Connections: r.connections, Pipeline: r.pipeline,
		ValueSize: r.valueSize, Keys: r.numbers, Threads: r.threads, Total: requests, Reconnect: r.reconnects,
	}
	if r.requests > 0 {
		benchmark.Total, benchmark.Requests = 0, r.requests
	}
	if wait {
		benchmark.Then = r.waitCommand()
		benchmark.Command = r.words
	}
	return benchmark
}

// waitCommand returns the command with which a peer's client gets what Ember's reply promises.
func (r workloadRun) waitCommand() []string {
	if r.setup.FsyncAlways {
		return []string{"WAITAOF", "1", "1", "0"}
	}
	return []string{"WAIT", "1", "0"}
}

// compare returns the rows of one load. A write with a replica has a second set, in which the peers
// wait for their replica as Ember always does.
func (b *bench) compare(ctx context.Context, r workloadRun, contenders []contender) ([]row, error) {
	extras := b.waitingPeers(r, contenders)
	samples, err := b.sample(ctx, r, contenders, extras)
	if err != nil {
		return nil, err
	}
	plain, waiting := samples[:len(contenders)], samples[len(contenders):]
	rows := sampleRows(r.title, plain)
	if r.setup.Distant {
		roundTrip, err := contenders[0].nodes[0].RoundTrip(ctx)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(b.log, "round trip: %v\n", roundTrip)
		rows[0].Limit = summarize([]float64{float64(r.connections*r.pipeline) / roundTrip.Seconds()})
	}
	if len(waiting) == 0 {
		return rows, nil
	}
	for i, kind := range b.servers {
		if kind != server.Ember {
			plain[i], waiting = waiting[0], waiting[1:]
		}
	}
	return append(rows, sampleRows("the same, peers with `"+strings.Join(r.waitCommand(), " ")+"`", plain)...), nil
}

// waitingPeers returns the contenders other than Ember with wait set, if the load writes to a shard
// with a replica.
func (b *bench) waitingPeers(r workloadRun, contenders []contender) (peers []contender) {
	if writes := r.words[0] == "SET" || r.words[0] == "INCR"; !r.setup.Replica || !writes || b.short {
		return nil
	}
	if !r.client.sequences {
		fmt.Fprintln(b.log, "skipping the row with WAIT, which needs valkey-benchmark 9 or later")
		return nil
	}
	for _, c := range contenders {
		if c.nodes[0].Kind != server.Ember {
			c.wait = true
			peers = append(peers, c)
		}
	}
	return peers
}

// sample fills the contenders, and then runs the load on them and on the extras in turn. The result
// is indexed by contender, followed by the extras.
func (b *bench) sample(ctx context.Context, r workloadRun, contenders, extras []contender) ([][]load.Sample, error) {
	for _, c := range contenders {
		if r.continues {
			break
		}
		if err := c.reset(ctx, r.filling); err != nil {
			return nil, err
		}
	}
	contenders = slices.Concat(contenders, extras)
	// Every contender gets the same number of requests in a round, because the size of its log and
	// of its stream depends on it. A round's rates determine the number in the next round, so that
	// a run lasts --seconds on average. Two short rounds warm up the servers and are not reported.
	const warmUps = 2
	least := 4 * r.connections * r.pipeline
	perSecond := 0.0
	samples := make([][]load.Sample, len(contenders))
	for round := range warmUps + b.repeats {
		duration := b.runLength()
		if round < warmUps {
			duration /= 5
		}
		requests, timePerRequest := max(least, int(perSecond*duration.Seconds())), 0.0
		for i, c := range contenders {
			sample, err := c.run(ctx, r.load(requests, duration, c.wait))
			if err == nil && r.words[0] == "GET" {
				err = c.checkHits(ctx)
			}
			if err == nil && r.grows {
				err = c.reset(ctx, r.filling)
			}
			if err != nil {
				return nil, c.nodes[0].Explain(err)
			}
			// A run of under a millisecond reports an infinite rate.
			sample.Rate = min(sample.Rate, 1000*float64(max(requests, sample.Requests)))
			timePerRequest += 1 / sample.Rate / float64(len(contenders))
			if round >= warmUps {
				samples[i] = append(samples[i], sample)
			}
		}
		perSecond = 1 / timePerRequest
	}
	return samples, nil
}
