// Package nats tests the real command nats-server, which the tool directive of go.mod provides.
package nats

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

const configuration = `
jetstream { store_dir: /data, sync_interval: %q }
cluster { name: test, port: 6222, routes: [nats://node-1:6222, nats://node-2:6222, nats://node-3:6222] }
`

// connect returns a client of the cluster, which reconnects for ever.
func connect() (jetstream.JetStream, error) {
	c, err := nats.Connect("node-1,node-2,node-3",
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.ReconnectWait(200*time.Millisecond))
	if err != nil {
		return nil, err
	}
	return jetstream.New(c, jetstream.WithDefaultTimeout(time.Second))
}

// A publisher writes to a stream with three replicas. Only one goroutine uses it at a time.
type publisher struct {
	js           jetstream.JetStream
	hasStream    bool
	acknowledged map[uint64]string // by sequence number
}

func (p *publisher) publish(message string) (sequence uint64, err error) {
	ctx := context.Background()
	if !p.hasStream {
		if _, err := p.js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Replicas: 3}); err != nil {
			return 0, fmt.Errorf("creating the stream: %w", err)
		}
		p.hasStream = true
	}
	ack, err := p.js.Publish(ctx, "orders", []byte(message))
	if err != nil {
		return 0, fmt.Errorf("publishing: %w", err)
	}
	return ack.Sequence, nil
}

// TestJetStream checks that a stream keeps each acknowledged message.
func TestJetStream(t *testing.T) {
	syncInterval := "always"
	if os.Getenv("SYNC") == "off" {
		syncInterval = "2m" // the default, under which a power loss takes acknowledged messages
	}
	test := goroutines.Test{Clients: 1, RecoveryTime: 3 * time.Minute}
	// After a failed write the server turns JetStream off until an operator restarts it.
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		return f.Kind != sim.FaultDiskFull && f.Kind != sim.FaultDiskWriteError
	}
	test.Options.Seeds, test.Options.Marks = simtest.Seeds{First: 1, Last: 10}, []string{"message kept"}
	for _, name := range []string{"node-1", "node-2", "node-3"} {
		test.Hosts = append(test.Hosts, goroutines.Host{
			Name: name, Package: "github.com/nats-io/nats-server/v2", Args: []string{"-c", "nats.conf", "-n", name},
			Files: map[string]string{"nats.conf": fmt.Sprintf(configuration, syncInterval)},
			// The server assumes a file system like ext4.
			OrderedDirectories: true, Options: sim.HostOptions{AtomicSectors: true},
		})
	}
	test.Input = func(_ *sim.Random, n int) []string { return []string{fmt.Sprint("message-", n)} }
	p := &publisher{acknowledged: map[uint64]string{}}
	test.Client = func(inputs <-chan []string) {
		var err error
		if p.js, err = connect(); err != nil {
			t.Fatal(err)
		}
		for in := range inputs {
			sequence, err := p.publish(in[0])
			if earlier, used := p.acknowledged[sequence]; used {
				t.Fatalf("%s has the sequence number of %s", in[0], earlier)
			}
			if err == nil {
				p.acknowledged[sequence] = in[0]
			}
		}
	}
	test.Recovered = func() (err error) {
		if p.js, err = connect(); err != nil {
			return err
		}
		defer p.js.Conn().Close()
		last, err := p.publish("last")
		if err != nil {
			return err
		}
		stream, err := p.js.Stream(t.Context(), "orders")
		if err != nil {
			return fmt.Errorf("finding the stream: %w", err)
		}
		for sequence, want := range p.acknowledged {
			m, err := stream.GetMsg(context.Background(), sequence)
			switch {
			case errors.Is(err, jetstream.ErrMsgNotFound), err == nil && (string(m.Data) != want || sequence >= last):
				t.Fatalf("%s was acknowledged, and is lost", want)
			case err != nil:
				return fmt.Errorf("reading %s: %w", want, err)
			}
			goroutines.Mark("message kept")
		}
		return nil
	}
	goroutines.Run(t, test)
}
