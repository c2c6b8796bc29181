//go:build linux && (amd64 || arm64)

package suite

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

var messageBugs = []program{
	{"retry-applies-twice", linearizability, retryAppliesTwice},
	{"late-write-wins", "", lateWriteWins}, // two later requests must overtake one
	{"reply-before-replication", linearizability, replyBeforeReplication},
	{"late-reply", clientCheck, lateReply},
	{"half-a-message", clientCheck, halfAMessage},
	{"no-reconnection", stall, noReconnection},
	{"request-before-recovery", linearizability, requestBeforeRecovery},
	{"forgotten-vote", "violation: invariant", forgottenVote},
	{"lease-without-fencing", "violation: invariant", leaseWithoutFencing},
	{"wall-clock-order", linearizability, wallClockOrder},
}

// forward passes a request on. Its reply says if that has failed.
func forward(host string, words ...string) string {
	reply, err := call(host, words...)
	if err != nil {
		return failed
	}
	return reply
}

// A proxy repeats a request whose reply was lost.
func retryAppliesTwice(_ *testing.T, buggy bool) goroutines.Test {
	test := logService(openLog, func(*wal) {})
	test.Hosts[0].Name = "store"
	test.Hosts = append(test.Hosts, host("server", func() handler {
		return func(words []string) string {
			reply, err := call("store", words...)
			if errors.Is(err, goroutines.ErrRefused) || (err != nil && buggy) {
				return forward("store", words...)
			} else if err != nil {
				return failed
			}
			return reply
		}
	}))
	return test
}

// versions returns the host "store", which keeps the value with the highest version, or with the
// latest request if it does not compare them.
func versions(compares bool) goroutines.Host {
	return host("store", func() handler {
		var mutex sync.Mutex
		syncPath(".")
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			version, value, _ := strings.Cut(loadValue(), " ")
			if words[0] == "put" && (!compares || words[2] > version) {
				saveValue(words[2] + " " + words[1])
			}
			return value
		}
	})
}

// counter returns a function that counts durably, in a format that sorts.
func counter() func() string {
	syncPath(".")
	count, _ := strconv.Atoi(readFile("count"))
	return func() string {
		count++
		replaceFile("count", fmt.Sprint(count))
		return fmt.Sprintf("%09d", count)
	}
}

// A write that was repeated after a timeout arrives after its successor, and
// the store does not compare versions.
func lateWriteWins(_ *testing.T, buggy bool) goroutines.Test {
	return register(versions(!buggy), host("server", func() handler {
		var mutex sync.Mutex
		next := counter()
		return func(words []string) string {
			if words[0] == "get" {
				return forward("store", "get")
			}
			mutex.Lock()
			defer mutex.Unlock()
			version := next()
			for range 2 {
				if forward("store", "put", words[1], version) != failed {
					return "ok"
				}
			}
			return failed
		}
	}))
}

// Versions come from the wall clock, which can go back.
func wallClockOrder(_ *testing.T, buggy bool) goroutines.Test {
	return register(versions(true), host("server", func() handler {
		var mutex sync.Mutex
		next := counter()
		if buggy {
			next = func() string { return fmt.Sprint(time.Now().UnixNano()) }
		}
		return func(words []string) string {
			if words[0] == "get" {
				return forward("store", "get")
			}
			mutex.Lock()
			version := next()
			mutex.Unlock()
			return forward("store", "put", words[1], version)
		}
	}))
}

// A write is acknowledged while it is on its way to the host that answers reads.
func replyBeforeReplication(_ *testing.T, buggy bool) goroutines.Test {
	return register(storage("store", loadValue, saveValue), host("server", func() handler {
		return func(words []string) string {
			if words[0] == "put" && buggy {
				go forward("store", words...)
				return "ok"
			}
			return forward("store", words...)
		}
	}))
}

// echoProxy returns a test of a proxy that keeps one connection to a host that echoes. It closes
// the connection after those errors for which reconnects returns true.
func echoProxy(t *testing.T, verifies bool, reconnects func(err error) bool) goroutines.Test {
	test := service(func() handler {
		var mutex sync.Mutex
		var c net.Conn
		return func(words []string) (reply string) {
			if !mutex.TryLock() {
				return failed
			}
			defer mutex.Unlock()
			var err error
			if c == nil {
				if c, err = net.DialTimeout("tcp", "echo:80", timeout); err != nil {
					return failed
				}
			}
			c.SetDeadline(time.Now().Add(timeout / 4))
			if reply, err = exchange(c, words...); err == nil {
				return reply
			}
			if reconnects(err) {
				c.Close()
				c = nil
			}
			return failed
		}
	}, func(request []string, reply string) {
		if verifies && reply != request[1] {
			t.Errorf("the echo of %s is %s", request[1], reply)
		}
	}, "echo")
	test.Hosts = append(test.Hosts, host("echo", func() handler { return func(words []string) string { return words[1] } }))
	return test
}

func isTimeout(err error) bool {
	failure, isNetwork := errors.AsType[net.Error](err)
	return isNetwork && failure.Timeout()
}

// The connection is used again after a timeout, so the next request gets the late reply.
func lateReply(t *testing.T, buggy bool) goroutines.Test {
	return echoProxy(t, true, func(err error) bool { return !buggy || !isTimeout(err) })
}

// The proxy connects again after a timeout, but not after its peer has closed the connection.
func noReconnection(t *testing.T, buggy bool) goroutines.Test {
	return echoProxy(t, false, func(err error) bool { return !buggy || isTimeout(err) })
}

// A client takes the end of the stream for the end of the message, although the sender has died.
func halfAMessage(t *testing.T, buggy bool) goroutines.Test {
	const head, tail = "head ", "tail\n"
	test := service(nil, nil, "download")
	test.Recovered = nil
	test.Hosts[0].Main = func() {
		for listener := must(net.Listen("tcp", ":80")); ; {
			c := must(listener.Accept())
			io.WriteString(c, head)
			replaceFile("downloads", "1")
			io.WriteString(c, tail)
			c.Close()
		}
	}
	test.Client = func(inputs <-chan []string) {
		for range inputs {
			c, err := net.DialTimeout("tcp", "server:80", timeout)
			if err != nil {
				continue
			}
			c.SetDeadline(time.Now().Add(timeout))
			message, err := io.ReadAll(c)
			c.Close()
			isComplete := err == nil && (buggy || strings.HasSuffix(string(message), "\n"))
			if isComplete && string(message) != head+tail {
				t.Errorf("downloaded %q", message)
			}
		}
	}
	return test
}

// The server listens while it is still loading its state.
func requestBeforeRecovery(_ *testing.T, buggy bool) goroutines.Test {
	return register(host("server", func() handler {
		var mutex sync.Mutex
		var value string
		load := func() {
			syncPath(".")
			mutex.Lock()
			defer mutex.Unlock()
			value = loadValue()
		}
		if buggy {
			go load()
		} else {
			load()
		}
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			if words[0] == "put" {
				saveValue(words[1])
				value = words[1]
			}
			return value
		}
	}))
}

// A voter keeps its vote only in memory, and gives it again after a restart.
func forgottenVote(_ *testing.T, buggy bool) goroutines.Test {
	voter := host("voter", func() handler {
		var mutex sync.Mutex
		syncPath(".")
		voted := readFile("term")
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			if words[0] <= voted {
				return "no"
			}
			if voted = words[0]; !buggy {
				replaceFile("term", voted)
			}
			return "yes"
		}
	})
	candidate := func() {
		for range time.Tick(300 * time.Millisecond) {
			if term := fmt.Sprint(time.Now().Unix() / 2); forward("voter", term) == "yes" {
				fmt.Fprintln(os.Stdout, "leads term", term)
			}
		}
	}
	leaders := map[string]string{}
	return goroutines.Test{
		Hosts: []goroutines.Host{voter, {Name: "a", Main: candidate}, {Name: "b", Main: candidate}},
		Invariant: func(host, line string) error {
			term, leads := strings.CutPrefix(line, "leads term ")
			if !leads {
				return nil
			}
			if other := leaders[term]; other != "" && other != host {
				return fmt.Errorf("%s leads that term too", other)
			}
			leaders[term] = host
			return nil
		},
	}
}

// A worker writes under a lease that has expired, and the store does not check its token.
func leaseWithoutFencing(_ *testing.T, buggy bool) goroutines.Test {
	const lease = 500 * time.Millisecond
	store := host("store", func() handler {
		var mutex sync.Mutex
		var token string
		var expiry time.Time
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			switch {
			case words[0] == "acquire" && time.Now().After(expiry):
				token, expiry = rand.Text()[:6], time.Now().Add(lease)
				fmt.Fprintln(os.Stdout, "grants", token)
				return token
			case words[0] == "write" && (buggy || words[1] == token):
				fmt.Fprintln(os.Stdout, "writes", words[1])
				return "ok"
			}
			return failed
		}
	})
	worker := func() {
		for range time.Tick(200 * time.Millisecond) {
			begun := time.Now()
			if token := forward("store", "acquire"); token != failed && time.Since(begun) < lease/2 {
				forward("store", "write", token)
			}
		}
	}
	var granted []string
	return goroutines.Test{
		Hosts: []goroutines.Host{store, {Name: "a", Main: worker}, {Name: "b", Main: worker}},
		Invariant: func(_, line string) error {
			verb, token, _ := strings.Cut(line, " ")
			if verb == "grants" {
				granted = append(granted, token)
			}
			if verb == "writes" && slices.Index(granted, token) < len(granted)-1 {
				return errors.New("a later lease has been granted")
			}
			return nil
		},
	}
}
