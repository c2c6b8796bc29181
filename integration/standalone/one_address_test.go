//go:build external && linux

package standalone

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// balancer is a round-robin TCP load balancer without health checks. It skips a node that refuses
// the connection.
type balancer struct {
	address string
	nodes   []string
	next    atomic.Uint32
	// refused is set once a node has replied READONLY or CLUSTERDOWN.
	refused atomic.Bool
}

func balance(t *testing.T, nodes []string) *balancer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	b := &balancer{address: listener.Addr().String(), nodes: nodes}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go b.serve(client)
		}
	}()
	return b
}

func (b *balancer) serve(client net.Conn) {
	defer client.Close()
	first := int(b.next.Add(1))
	for i := range b.nodes {
		node, err := net.Dial("tcp", b.nodes[(first+i)%len(b.nodes)])
		if err != nil {
			continue
		}
		var replies sync.WaitGroup
		replies.Go(func() {
			_, _ = io.Copy(client, io.TeeReader(node, b))
			client.Close()
		})
		_, _ = io.Copy(node, client)
		_ = node.(*net.TCPConn).CloseWrite()
		replies.Wait()
		node.Close()
		return
	}
}

// Write inspects replies.
func (b *balancer) Write(replies []byte) (int, error) {
	if bytes.Contains(replies, []byte("READONLY You")) || bytes.Contains(replies, []byte("-CLUSTERDOWN")) {
		b.refused.Store(true)
	}
	return len(replies), nil
}

// jobSystem is a producer and a worker that both print the numbers of their jobs.
type jobSystem struct {
	name             string
	producer, worker *producer
}

func (p *producer) jobs() []string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return slices.Clone(p.acknowledged)
}

// awaitJobs waits until the worker has run a job that is yet to be enqueued. It returns the earlier
// jobs that were acknowledged and have not run.
func (j *jobSystem) awaitJobs(t *testing.T) (missing []string) {
	earlier := j.producer.jobs()
	servertest.Await(t, "the jobs of "+j.name, func() bool {
		if j.worker.exited.Load() {
			t.Fatal("the worker of", j.name, "has exited")
		}
		jobs, done := j.producer.jobs(), j.worker.jobs()
		later := jobs[min(len(earlier)+25, len(jobs)):]
		return slices.ContainsFunc(later, func(job string) bool { return slices.Contains(done, job) })
	})
	done := j.worker.jobs()
	return slices.DeleteFunc(earlier, func(job string) bool { return slices.Contains(done, job) })
}

// Job systems with one plain URL keep working while a replica is frozen, while one is cut off, and
// while the primary is stopped and killed.
func TestOneAddress(t *testing.T) {
	s := start(t)
	b := balance(t, s.primaryPorts)
	var systems []*jobSystem
	for database, name := range []string{"celery", "sidekiq", "bullmq"} {
		url := fmt.Sprintf("redis://%s/%d", b.address, database)
		j := &jobSystem{name, produceIn(t, program(t, name+"-producer", url)), produceIn(t, program(t, name+"-worker", url))}
		defer j.producer.stop()
		defer j.worker.stop()
		systems = append(systems, j)
	}
	// A worker whose connection closes may drop the job that it was taking, or leave it for its
	// library to recover much later.
	check := func(when string, mayMiss int) {
		for _, j := range systems {
			missing := j.awaitJobs(t)
			t.Logf("%s, %s: %d jobs are acknowledged, and %v have not run", j.name, when, j.producer.count(), missing)
			if len(missing) > mayMiss {
				t.Errorf("%s, %s: more than %d jobs have not run", j.name, when, mayMiss)
			}
		}
	}
	check("at first", 0)
	s.freezeReplica(t)
	check("after a replica was frozen", 2)
	heal := s.cutOffReplica(t)
	check("while a replica is cut off", 4)
	heal()
	for i, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		primary := slices.Index(s.addresses, s.primary(t))
		old := s.processes[primary]
		if status := old.Stop(signal); status != 0 && signal == syscall.SIGTERM {
			t.Error("the primary has exited with status", status)
		}
		check("after the primary was "+signal.String(), 6+2*i)
		s.processes[primary] = launch(t, exec.Command(old.Command.Path, old.Command.Args[1:]...))
		s.awaitReplicas(t)
	}
	if b.refused.Load() {
		t.Error("a client got READONLY or CLUSTERDOWN")
	}
}
