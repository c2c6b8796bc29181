package main

import (
	"context"
	"errors"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
	"github.com/ember-cluster/ember/internal/respclient"
)

// contender is a server, with its replica if it has one.
type contender struct {
	nodes []*server.Server // the primary first
	shard *server.Shard    // nil without a replica
	wait  bool             // each pipeline of writes is followed by WAIT
}

func (b *bench) startContenders(ctx context.Context, setup server.Setup) ([]contender, error) {
	var contenders []contender
	for _, kind := range b.servers {
		shard, err := b.fleet.StartSetup(ctx, kind, setup)
		if err != nil {
			return nil, err
		}
		c := contender{nodes: []*server.Server{shard.Primary}}
		if setup.Replica {
			c.nodes, c.shard = append(c.nodes, shard.Replica), shard
		}
		b.versions[kind] = c.nodes[0].Version
		contenders = append(contenders, c)
	}
	return contenders, nil
}

func stopContenders(contenders []contender) {
	for _, c := range contenders {
		server.StopAll(c.nodes)
	}
}

// reset replaces the contender's data.
func (c contender) reset(ctx context.Context, filling server.Filling) error {
	if _, err := c.nodes[0].Call(ctx, "FLUSHALL", "SYNC"); err != nil {
		return c.nodes[0].Explain(err)
	}
	if err := c.nodes[0].Fill(ctx, filling); err != nil {
		return err
	}
	return c.awaitIdle(ctx)
}

func (c contender) awaitIdle(ctx context.Context) error {
	if c.shard == nil {
		return c.nodes[0].AwaitIdle(ctx)
	}
	return c.shard.AwaitIdle(ctx)
}

// run runs a load. The sample's CPU time is that of all nodes, and includes the work that they
// finish after the last reply, such as a lagging replica's or a rewrite of the log.
func (c contender) run(ctx context.Context, l load.Load) (load.Sample, error) {
	before, err := c.processorTime()
	if err != nil {
		return load.Sample{}, err
	}
	sample, err := l.Run(ctx, c.nodes[0])
	if err != nil {
		return load.Sample{}, err
	}
	if err := c.awaitIdle(ctx); err != nil {
		return load.Sample{}, err
	}
	after, err := c.processorTime()
	if err != nil {
		return load.Sample{}, err
	}
	sample.Processor = (after - before) / time.Duration(max(sample.Requests, 1))
	return sample, nil
}

// checkHits returns an error if any read has missed its key.
func (c contender) checkHits(ctx context.Context) error {
	stats, err := c.nodes[0].Call(ctx, "INFO", "stats")
	if err == nil && respclient.InfoField(stats, "keyspace_misses") != "0" {
		return errors.New("the client read keys that do not exist")
	}
	return err
}

func (c contender) processorTime() (total time.Duration, err error) {
	for _, node := range c.nodes {
		used, err := node.ProcessorTime()
		if err != nil {
			return 0, err
		}
		total += used
	}
	return total, nil
}
