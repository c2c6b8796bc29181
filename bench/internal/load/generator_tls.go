package load

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// runTLS is run for a server with TLS. It has a goroutine for each connection, because crypto/tls
// blocks, so it takes more CPU time than run.
func (g Generator) runTLS(ctx context.Context, s *server.Server) (latencies []time.Duration, took time.Duration, err error) {
	if g.Rate > 0 {
		return nil, 0, errors.New("the generator has no open loop with TLS")
	}
	clients := make([]tlsClient, g.Connections)
	var running sync.WaitGroup
	began := time.Now()
	for i := range clients {
		c := &clients[i]
		*c = tlsClient{Generator: g, server: s, source: rand.New(rand.NewPCG(1, uint64(i)))}
		running.Go(func() {
			defer c.disconnect()
			for more := true; more; more = c.err == nil && time.Since(began) < g.Duration {
				c.err = errors.Join(c.sendPipeline(ctx), ctx.Err())
			}
		})
	}
	running.Wait()
	took = time.Since(began)
	for _, c := range clients {
		if c.err != nil {
			return nil, 0, c.err
		}
		latencies = append(latencies, c.latencies...)
	}
	return latencies, took, nil
}

// tlsClient is one client of runTLS.
type tlsClient struct {
	Generator
	server *server.Server
	source *rand.Rand
	// connection is nil while the client has none.
	connection    net.Conn
	output, input []byte
	latencies     []time.Duration
	err           error
}

func (c *tlsClient) connect(ctx context.Context) (err error) {
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // the benchmark has started the server
	if c.connection, err = dialer.DialContext(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", c.server.TLSPort)); err != nil {
		return err
	}
	if err := c.connection.SetDeadline(time.Now().Add(c.Duration + time.Minute)); err != nil || c.server.Password == "" {
		return err
	}
	return c.exchange(NewCommand("AUTH", c.server.Password).encoded, 1)
}

func (c *tlsClient) disconnect() {
	if c.connection != nil {
		_ = c.connection.Close()
		c.connection = nil
	}
}

// sendPipeline sends requests, and waits for their replies.
func (c *tlsClient) sendPipeline(ctx context.Context) error {
	began := time.Now()
	if c.connection == nil {
		if err := c.connect(ctx); err != nil {
			return err
		}
	}
	c.output = c.output[:0]
	for range c.Pipeline {
		c.output = c.Command.appendTo(c.output, c.source.Uint64N(uint64(max(c.Numbers, 1))))
	}
	if err := c.exchange(c.output, c.Pipeline); err != nil {
		return err
	}
	latency := time.Since(began)
	for range c.Pipeline {
		c.latencies = append(c.latencies, latency)
	}
	if c.Reconnect {
		c.disconnect()
	}
	return nil
}

// exchange sends requests, and reads that many replies.
func (c *tlsClient) exchange(requests []byte, replies int) error {
	if _, err := c.connection.Write(requests); err != nil {
		return err
	}
	c.input = c.input[:0]
	for at := 0; replies > 0; {
		size, err := replySize(c.input[at:])
		if err != nil {
			return err
		}
		if size > 0 {
			at, replies = at+size, replies-1
			continue
		}
		c.input = slices.Grow(c.input, 16<<10)
		n, err := c.connection.Read(c.input[len(c.input):cap(c.input)])
		if err != nil {
			return err
		}
		c.input = c.input[:len(c.input)+n]
	}
	return nil
}
