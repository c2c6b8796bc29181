package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var syncDelay = flag.Duration("sync-delay", 0, "delay each fsync of TestKubernetes by this much, which needs strace")

const (
	gracePeriod = 30 * time.Second
	// preStop is shorter than in the manifest, because the test's load balancer reacts at once.
	preStop = 200 * time.Millisecond
)

// A statefulSet does to real processes what Kubernetes does to the pods of kubernetes.yaml.
type statefulSet struct {
	*demo
	t    *testing.T
	pods []*process
	// admins has the address of each pod's admin server.
	admins map[*process]string

	// written are the keys whose writes were acknowledged. Each has its own name as its value.
	written      []string
	writtenMutex sync.Mutex
	keys         atomic.Int64
}

func newStatefulSet(t *testing.T, size int) *statefulSet {
	t.Setenv("STORE_SERVE", "1")
	t.Setenv("STORE_SECRET", "at-least-sixteen-bytes")
	s := &statefulSet{demo: &demo{program: os.Args[0], dir: t.TempDir()}, t: t, admins: map[*process]string{}}
	if *syncDelay > 0 {
		const format = "#!/bin/sh\nexec strace -Dfqq --seccomp-bpf -o /dev/null -e fsync,fdatasync -e inject=all:delay_exit=%d %q \"$@\"\n"
		s.program = filepath.Join(s.dir, "slow")
		if err := os.WriteFile(s.program, fmt.Appendf(nil, format, syncDelay.Microseconds(), os.Args[0]), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.ctx, s.fail = context.WithCancelCause(context.Background())
	t.Cleanup(func() {
		s.fail(nil)
		for _, p := range s.pods {
			if p.command == nil {
				continue
			}
			_ = p.command.Wait() // it has been killed, or has ended before
			if log, _ := os.ReadFile(filepath.Join(p.dir, "log")); t.Failed() {
				t.Logf("the log of %s:\n%s", p.http, log)
			}
		}
	})
	for range size {
		s.pods = append(s.pods, &process{})
	}
	return s
}

func (s *statefulSet) check() {
	s.t.Helper()
	if err := context.Cause(s.ctx); err != nil {
		s.t.Fatal(err)
	}
}

// create starts pods, each at a new address. The first two are in one zone, the next two in another.
func (s *statefulSet) create(pods ...*process) {
	s.t.Helper()
	addresses, err := freeAddresses(len(pods))
	if err != nil {
		s.t.Fatal(err)
	}
	for i, p := range pods {
		s.admins[p] = addresses[i]
		p.flags = []string{"-restarts", "-admin", addresses[i], "-zone", fmt.Sprint("zone-", slices.Index(s.pods, p)/2)}
	}
	s.startAll(pods...)
	s.check()
}

func (s *statefulSet) removeEndpoint(p *process) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.serving = slices.DeleteFunc(s.serving, func(other *process) bool { return other == p })
}

// terminate deletes a pod. It fails if the pod outlasts its grace period.
func (s *statefulSet) terminate(p *process) {
	s.t.Helper()
	kill := time.AfterFunc(gracePeriod, func() { _ = p.command.Process.Kill() })
	defer kill.Stop()
	s.removeEndpoint(p)
	<-time.After(preStop)
	if err := errors.Join(p.command.Process.Signal(syscall.SIGTERM), p.command.Wait()); err != nil {
		s.fail(fmt.Errorf("terminating %s: %w", p.http, err))
	}
	s.check()
}

func (s *statefulSet) kill(pods ...*process) {
	for _, p := range pods {
		s.removeEndpoint(p)
		_, _ = p.command.Process.Kill(), p.command.Wait()
	}
}

func (s *statefulSet) admin(p *process, method, path string) string {
	s.t.Helper()
	reply, err := s.request(method, s.admins[p], path, "")
	if err != nil {
		s.t.Fatal(err)
	}
	return reply
}

// awaitShares waits until a pod sees exactly count members, which are alive and have equal shares.
func (s *statefulSet) awaitShares(p *process, count int) {
	s.t.Helper()
	s.await("equal shares", func() bool {
		members, share := s.admin(p, http.MethodGet, "members"), 16384/count
		fair := strings.Count(members, fmt.Sprintf("alive %d ", share)) + strings.Count(members, fmt.Sprintf("alive %d ", share+1))
		return fair == count && strings.Count(members, "\n") == count
	})
	s.check()
}

func (s *statefulSet) send(method, key, value string) (string, error) {
	s.mutex.Lock()
	p := s.serving[rand.IntN(len(s.serving))]
	s.mutex.Unlock()
	began := time.Now()
	reply, err := s.request(method, p.http, key, value)
	s.requests.Add(1)
	s.longest.Store(max(s.longest.Load(), int64(time.Since(began))))
	return reply, err
}

// writeAndRead writes a new key, and reads an earlier one. A wrong value fails the test.
func (s *statefulSet) writeAndRead() error {
	key := fmt.Sprint("key-", s.keys.Add(1))
	if _, err := s.send(http.MethodPut, key, key); err != nil {
		return err
	}
	s.writtenMutex.Lock()
	s.written = append(s.written, key)
	key = s.written[rand.IntN(len(s.written))]
	s.writtenMutex.Unlock()
	return s.read(key)
}

func (s *statefulSet) read(key string) error {
	value, err := s.send(http.MethodGet, key, "")
	if err == nil && value != key {
		s.fail(fmt.Errorf("%s has the value %q", key, value))
	}
	return err
}

// underLoad runs a step while clients arrive at a fixed rate, and then reads all keys. If the step
// is planned, no request may fail.
func (s *statefulSet) underLoad(name string, planned bool, step func()) {
	s.t.Helper()
	var clients sync.WaitGroup
	var failures atomic.Int64
	loading, stop := context.WithCancel(s.ctx)
	defer stop()
	clients.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); loading.Err() == nil; <-tick {
			clients.Go(func() {
				if err := s.writeAndRead(); err != nil && planned {
					s.fail(fmt.Errorf("%s: %w", name, err))
				} else if err != nil {
					failures.Add(1)
				}
			})
		}
	})
	began := time.Now()
	step()
	took := time.Since(began)
	stop()
	clients.Wait()
	s.t.Logf("%s: %v, %d requests, %d failed, the longest in %v", name, took.Round(time.Millisecond),
		s.requests.Load(), failures.Load(), time.Duration(s.longest.Load()).Round(time.Millisecond))
	for _, key := range s.written {
		if err := s.read(key); err != nil {
			s.fail(err)
		}
	}
	s.requests.Store(0)
	s.longest.Store(0)
	s.check()
}

// readAtOnce reads a key through a pod, and gives up if that has to wait.
func readAtOnce(p *process, key string) (value string, ok bool) {
	reply, err := (&http.Client{Timeout: 500 * time.Millisecond}).Get("http://" + p.http + "/" + key)
	if err != nil {
		return "", false
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	return string(body), err == nil && reply.StatusCode == http.StatusOK
}

// A forwarded PUT fails if the owner closes its connection just then, so only the sender may close it.
func TestIdleConnectionOutlastsTheReadTimeout(t *testing.T) {
	s := newStatefulSet(t, 1)
	s.create(s.pods...)
	connection, err := net.Dial("tcp", s.pods[0].http)
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	fmt.Fprintf(connection, "GET %s HTTP/1.1\r\nHost: store\r\n\r\n", readyPath)
	if err := connection.SetReadDeadline(time.Now().Add(6 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if reply, err := io.ReadAll(connection); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the server has closed the connection after %q: %v", reply, err)
	}
}

// The store follows docs/library/member-kubernetes.md.
func TestKubernetes(t *testing.T) {
	s := newStatefulSet(t, 6)
	s.create(s.pods[:3]...)
	s.underLoad("scaled up", true, func() {
		s.awaitShares(s.pods[0], 3)
		s.create(s.pods[3:]...)
		s.awaitShares(s.pods[0], 6)
	})
	s.underLoad("rolled", true, func() {
		for _, p := range slices.Backward(s.pods) {
			s.terminate(p)
			s.create(p)
		}
	})
	before := slices.Clone(s.written)
	s.underLoad("lost a zone", false, func() {
		s.kill(s.pods[:2]...)
		survivor := s.pods[5]
		// This takes longer than a lease, so the others serve only if they can still renew theirs.
		s.await("the failures", func() bool { return strings.Count(s.admin(survivor, http.MethodGet, "members"), "failed") == 2 })
		s.await("the other zones to serve", func() bool {
			key := before[rand.IntN(len(before))]
			value, ok := readAtOnce(survivor, key)
			return ok && value == key
		})
		s.create(s.pods[:2]...)
	})
	s.underLoad("scaled down", true, func() {
		for _, p := range []*process{s.pods[5], s.pods[4]} {
			began := time.Now()
			s.admin(p, http.MethodPost, "leave")
			t.Logf("a member has left in %v", time.Since(began).Round(time.Millisecond))
		}
		s.terminate(s.pods[5])
		s.terminate(s.pods[4])
		s.awaitShares(s.pods[0], 4)
	})

	// A pod loses its volume. Its keys are gone, and can be written again once the operator says so.
	lost := s.pods[3]
	s.kill(lost)
	lost.dir = ""
	s.create(lost)
	var id string
	s.await("the failure", func() bool {
		for line := range strings.Lines(s.admin(s.pods[0], http.MethodGet, "members")) {
			if strings.Contains(line, "failed") {
				id, _, _ = strings.Cut(line, " ")
			}
		}
		return id != ""
	})
	s.admin(s.pods[0], http.MethodPost, "abandon/"+id)
	s.written = nil
	s.underLoad("replaced a volume", true, func() { s.awaitShares(s.pods[0], 4) })
}
