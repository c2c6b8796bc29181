package durable

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/replicated"
)

const members, entryBytes, keys = 3, 100, 1024

// A count is the state of one slot.
type count uint64

func (c *count) Export(w io.Writer) error { return binary.Write(w, binary.BigEndian, c) }
func (c *count) Import(r io.Reader) error { return binary.Read(r, binary.BigEndian, c) }

func (c *count) Apply([]byte) []byte {
	*c++
	return binary.BigEndian.AppendUint64(nil, uint64(*c))
}

// counts is the state under hashicorp/raft. An entry begins with the number of the count that it raises.
type counts [member.Slots]count

func (c *counts) apply(entry []byte) []byte { return c[binary.BigEndian.Uint16(entry)].Apply(entry) }

// A write returns the result of an entry once that is on the disks.
type write func(entry []byte) ([]byte, error)

var contenders = []struct {
	name  string
	start func(testing.TB) write
}{{"ember", startEmber}, {"hashicorp", startHashicorp}}

func startEmber(t testing.TB) write {
	var all []*replicated.Member[count]
	var seeds []string
	for range members {
		m, err := replicated.Start(t.Context(), replicated.Options[count]{
			Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: seeds, Replicas: members - 1,
		})
		must(t, err)
		t.Cleanup(func() { m.Close() })
		all, seeds = append(all, m), []string{m.View().Members[0].Address.String()}
	}
	for _, m := range all {
		must(t, m.WaitInSync(t.Context()))
	}
	t.Cleanup(func() {
		if stats := all[0].Stats(); stats.InSync != members {
			t.Errorf("only %d members have stored the writes", stats.InSync)
		}
	})
	return func(entry []byte) ([]byte, error) {
		return all[0].WriteSlot(context.Background(), int(binary.BigEndian.Uint16(entry)), entry)
	}
}

// machine implements raft.FSM, and snapshot raft.FSMSnapshot.
type (
	machine  struct{ counts }
	snapshot struct{ counts }
)

func (m *machine) Apply(entry *raft.Log) any           { return m.apply(entry.Data) }
func (m *machine) Snapshot() (raft.FSMSnapshot, error) { return &snapshot{m.counts}, nil }
func (m *machine) Restore(r io.ReadCloser) error       { return json.NewDecoder(r).Decode(&m.counts) }
func (s *snapshot) Release()                           {}

func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(&s.counts); err != nil {
		return err
	}
	return sink.Close()
}

// startHashicorp uses a log cache and the largest batches that the library allows, because its defaults
// limit a sync to 64 entries.
func startHashicorp(t testing.TB) write {
	var all []*raft.Raft
	var cluster raft.Configuration
	for i := range members {
		dir, config := t.TempDir(), raft.DefaultConfig()
		config.LocalID, config.LogOutput = raft.ServerID(fmt.Sprint(i)), io.Discard
		config.MaxAppendEntries, config.BatchApplyCh = 1024, true
		store, err := raftboltdb.NewBoltStore(filepath.Join(dir, "raft.db"))
		must(t, err)
		cached, err := raft.NewLogCache(8192, store)
		must(t, err)
		snapshots, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
		must(t, err)
		transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, members, 10*time.Second, io.Discard)
		must(t, err)
		node, err := raft.NewRaft(config, &machine{}, cached, store, snapshots, transport)
		must(t, err)
		t.Cleanup(func() {
			must(t, node.Shutdown().Error())
			must(t, store.Close())
		})
		all = append(all, node)
		cluster.Servers = append(cluster.Servers, raft.Server{ID: config.LocalID, Address: transport.LocalAddr()})
	}
	leader := all[0] // the others have no configuration, so they do not campaign
	must(t, leader.BootstrapCluster(cluster).Error())
	select {
	case <-leader.LeaderCh():
	case <-time.After(time.Minute):
		t.Fatal("there is no leader")
	}
	return func(entry []byte) ([]byte, error) {
		future := leader.Apply(entry, 0)
		if err := future.Error(); err != nil {
			return nil, err
		}
		return future.Response().([]byte), nil
	}
}

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// load makes so many writes from concurrent writers, and returns how long each has taken. It fails
// unless the highest results of the keys have risen by that many.
func load(t testing.TB, write write, writers, writes int, highest *[keys]atomic.Uint64) []time.Duration {
	total := func() (sum uint64) {
		for i := range highest {
			sum += highest[i].Load()
		}
		return sum
	}
	before, latencies := total(), make([]time.Duration, writes)
	var next atomic.Int64
	var group sync.WaitGroup
	for range writers {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < writes; i = int(next.Add(1)) - 1 {
				entry, began := make([]byte, entryBytes), time.Now()
				binary.BigEndian.PutUint16(entry, uint16(i%keys))
				result, err := write(entry)
				if latencies[i] = time.Since(began); err != nil {
					t.Error(err)
					return
				}
				raise(&highest[i%keys], binary.BigEndian.Uint64(result))
			}
		})
	}
	group.Wait()
	if applied := total() - before; applied != uint64(writes) {
		t.Errorf("%d of %d writes were applied", applied, writes)
	}
	return latencies
}

func raise(highest *atomic.Uint64, to uint64) {
	for old := highest.Load(); old < to && !highest.CompareAndSwap(old, to); old = highest.Load() {
	}
}

func TestBothApplyEachWriteOnce(t *testing.T) {
	for _, c := range contenders {
		t.Run(c.name, func(t *testing.T) { load(t, c.start(t), 64, 3000, &[keys]atomic.Uint64{}) })
	}
}

func BenchmarkWrite(b *testing.B) {
	for _, writers := range []int{1, 64, 3000} {
		for _, c := range contenders {
			b.Run(fmt.Sprintf("writers=%d/%s", writers, c.name), func(b *testing.B) {
				write, highest := c.start(b), &[keys]atomic.Uint64{}
				load(b, write, 64, keys, highest)
				b.ResetTimer()
				latencies := load(b, write, writers, b.N, highest)
				b.StopTimer()
				slices.Sort(latencies)
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
				b.ReportMetric(latencies[b.N/2].Seconds()*1000, "median-ms")
				b.ReportMetric(latencies[b.N*99/100].Seconds()*1000, "p99-ms")
			})
		}
	}
}
