//go:build linux && (amd64 || arm64)

package suite

import (
	"os"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

var blockingBugs = []program{
	{"lock-order", stall, lockOrder},
	{"nested-read-lock", stall, nestedReadLock},
	{"return-without-unlock", stall, returnWithoutUnlock},
	{"send-under-lock", stall, sendUnderLock},
	{"lost-signal", stall, lostSignal},
	{"main-asleep", "stalled: deadlock", mainAsleep},
	{"abandoned-sender", "violation: goroutine leak", abandonedSender},
	{"unclosed-file", "violation: descriptor leak", unclosedFile},
}

// Two transfers lock the same accounts in opposite orders.
func lockOrder(_ *testing.T, buggy bool) goroutines.Test {
	return service(func() handler {
		var savings, checking sync.Mutex
		return func(words []string) string {
			first, second := &savings, &checking
			if buggy && words[0] == "deposit" {
				first, second = second, first
			}
			first.Lock()
			defer first.Unlock()
			second.Lock()
			defer second.Unlock()
			return "ok"
		}
	}, nil, "withdraw", "deposit")
}

// A reader takes its lock again, after a writer has begun to wait.
func nestedReadLock(_ *testing.T, buggy bool) goroutines.Test {
	return service(func() handler {
		var mutex sync.RWMutex
		var name string
		getName := func() string {
			mutex.RLock()
			defer mutex.RUnlock()
			return name
		}
		return func(words []string) string {
			if words[0] == "rename" {
				mutex.Lock()
				defer mutex.Unlock()
				name = words[1]
				return name
			}
			mutex.RLock()
			defer mutex.RUnlock()
			if buggy {
				return getName()
			}
			return name
		}
	}, nil, "rename", "describe")
}

// The path for an error of the disk keeps a lock.
func returnWithoutUnlock(_ *testing.T, buggy bool) goroutines.Test {
	return service(func() handler {
		var mutex sync.Mutex
		return func(words []string) string {
			mutex.Lock()
			err := os.WriteFile("last", []byte(words[1]), 0o600)
			if err != nil && buggy {
				return failed
			}
			mutex.Unlock()
			return "ok"
		}
	}, nil, "record")
}

// A handler sends under a lock that the receiver needs between two receives.
func sendUnderLock(_ *testing.T, buggy bool) goroutines.Test {
	return service(func() handler {
		var mutex sync.Mutex
		jobs, pending := make(chan string), 0
		go func() {
			for range jobs {
				mutex.Lock()
				pending--
				mutex.Unlock()
			}
		}()
		return func(words []string) string {
			mutex.Lock()
			pending++
			if buggy {
				defer mutex.Unlock()
			} else {
				mutex.Unlock()
			}
			jobs <- words[1]
			return "ok"
		}
	}, nil, "submit")
}

// A worker signals without waiting, before the handler has begun to receive.
func lostSignal(t *testing.T, buggy bool) goroutines.Test {
	capacity := 1
	if buggy {
		capacity = 0
	}
	return service(func() handler {
		var mutex sync.Mutex
		return func([]string) string {
			mutex.Lock()
			defer mutex.Unlock()
			flushed := make(chan struct{}, capacity)
			go func() {
				time.Sleep(time.Millisecond)
				select {
				case flushed <- struct{}{}:
				default:
				}
			}()
			<-flushed
			return "ok"
		}
	}, expect(t), "flush")
}

// A batch job waits for its workers before it takes their results.
func mainAsleep(_ *testing.T, buggy bool) goroutines.Test {
	main := func() {
		var workers sync.WaitGroup
		results := make(chan int, 2)
		for i := range 3 {
			workers.Go(func() { results <- i })
		}
		if buggy {
			workers.Wait()
		}
		for range 3 {
			<-results
		}
	}
	return goroutines.Test{Hosts: []goroutines.Host{{Name: "job", Main: main}}}
}

// After a timeout, nobody receives the result of a goroutine.
func abandonedSender(_ *testing.T, buggy bool) goroutines.Test {
	capacity := 1
	if buggy {
		capacity = 0
	}
	test := service(func() handler {
		return func([]string) string {
			result := make(chan string, capacity)
			go func() {
				syncPath(".")
				result <- "ok"
			}()
			select {
			case reply := <-result:
				return reply
			case <-time.After(50 * time.Millisecond):
				return failed
			}
		}
	}, nil, "sync")
	test.Hosts[0].MaxGoroutines = 1
	return test
}

// The path for an error of the disk keeps a file open.
func unclosedFile(_ *testing.T, buggy bool) goroutines.Test {
	test := service(func() handler {
		return func(words []string) string {
			f, err := os.OpenFile("audit", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
			if err != nil {
				return failed
			}
			if _, err := f.WriteString(words[1]); err != nil && buggy {
				return failed
			}
			f.Close()
			return "ok"
		}
	}, nil, "audit")
	test.Hosts[0].MaxDescriptors = 1
	return test
}
