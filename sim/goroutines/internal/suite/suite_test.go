//go:build linux && (amd64 || arm64)

package suite

import (
	"bufio"
	"errors"
	"fmt"
	"log" //nolint:depguard // simulated programs use it
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
)

func TestMain(m *testing.M) {
	longtest.AllStartPrograms()
	longtest.AllCostly()
	goroutines.Main(m)
}

// A program returns its test, with the bug or corrected.
type program struct {
	name string
	// failure matches the signature of the bug. It is empty if 200 seeds do not find the bug.
	failure string
	test    func(t *testing.T, buggy bool) goroutines.Test
}

// The signatures that several programs have.
const (
	clientCheck     = `violation: \w+_test.go`
	linearizability = "violation: linearizability"
	stall           = "stalled"
)

var programs = slices.Concat(blockingBugs, racingBugs, fileBugs, messageBugs)

// TestPrograms shows that the corrected programs raise no false alarm. If BUGS names a directory,
// it runs the buggy ones instead, and saves their failures there.
func TestPrograms(t *testing.T) {
	directory := os.Getenv("BUGS")
	for _, p := range programs {
		t.Run(p.name, func(t *testing.T) {
			test := p.test(t, directory != "")
			// Under the faults of seed 1 no write succeeds, so it proves nothing alone.
			test.Options.Seeds = longtest.Pick(search.Range{First: 2, Last: 2}, search.Range{First: 1, Last: 5})
			if directory != "" {
				test.Options.Seeds, test.Options.Directory = search.Range{First: 1, Last: 200}, filepath.Join(directory, p.name)
			}
			goroutines.Run(t, test)
		})
	}
}

func TestBugsAreFound(t *testing.T) {
	for i, p := range programs {
		if p.failure == "" || i%longtest.Pick(5, 1) != 0 {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			command := exec.Command(os.Args[0], "-test.run=^TestPrograms$/^"+p.name+"$")
			command.Env = append(os.Environ(), "BUGS="+t.TempDir(), "SIM_SHRINK_FOR=1ns")
			output, _ := command.CombinedOutput()
			found := regexp.MustCompile(`seed \d+ fails: (` + p.failure + `).*`).Find(output)
			if found == nil {
				t.Fatalf("want a failure that matches %s\n%s", p.failure, output)
			}
			t.Logf("%s", found)
		})
	}
}

// A handler answers a request, which is a line of words. It runs in the goroutine of a connection.
type handler func(words []string) string

// host returns a host that calls boot at each start, and then serves the result.
func host(name string, boot func() handler) goroutines.Host {
	return goroutines.Host{Name: name, Main: func() { serve(boot()) }}
}

func serve(handle handler) {
	for listener := must(net.Listen("tcp", ":80")); ; {
		c := must(listener.Accept())
		go func() {
			defer c.Close()
			c.SetDeadline(time.Now().Add(5 * time.Second))
			for lines := bufio.NewReader(c); ; {
				line, err := lines.ReadString('\n')
				if err != nil {
					return
				}
				fmt.Fprintln(c, handle(strings.Fields(line)))
			}
		}()
	}
}

// failed is the reply to a request whose outcome is unknown.
const failed = "failed"

const timeout = time.Second

// call sends a request on a new connection.
func call(host string, words ...string) (string, error) {
	c, err := net.DialTimeout("tcp", host+":80", timeout)
	if err != nil {
		return "", errors.Join(goroutines.ErrRefused, err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(timeout))
	return exchange(c, words...)
}

func exchange(c net.Conn, words ...string) (string, error) {
	fmt.Fprintln(c, strings.Join(words, " "))
	reply, err := bufio.NewReader(c).ReadString('\n')
	if reply = strings.TrimSuffix(reply, "\n"); reply == failed {
		return "", errors.New(reply)
	}
	return reply, err
}

// service returns a test whose clients send the verbs to the host "server", each with a unique
// number, and pass the replies to verify. After the faults the server must answer each verb.
func service(boot func() handler, verify func(request []string, reply string), verbs ...string) goroutines.Test {
	send := func(request ...string) error {
		reply, err := call("server", request...)
		if err == nil && verify != nil {
			verify(request, reply)
		}
		return err
	}
	return goroutines.Test{
		Hosts: []goroutines.Host{host("server", boot)},
		Input: func(r *random.Stream, n int) []string { return []string{verbs[r.IntN(len(verbs))], fmt.Sprint(n)} },
		Client: func(inputs <-chan []string) {
			for in := range inputs {
				send(in...)
			}
		},
		Recovered: func() (err error) {
			for _, verb := range verbs {
				err = errors.Join(err, send(verb, "0"))
			}
			return err
		},
	}
}

// expect returns a check that each reply is "ok".
func expect(t *testing.T) func([]string, string) {
	return func(request []string, reply string) {
		if reply != "ok" {
			t.Errorf("%s: %s", request[0], reply)
		}
	}
}

// unique returns a check that no two replies are equal.
func unique(t *testing.T) func([]string, string) {
	seen := map[string]bool{}
	return func(_ []string, reply string) {
		if seen[reply] {
			t.Errorf("two requests have got %s", reply)
		}
		seen[reply] = true
	}
}

// register returns a test whose clients send "get" and "put VALUE" to the host "server".
func register(hosts ...goroutines.Host) goroutines.Test {
	test := goroutines.Test{Hosts: hosts}
	test.UseRegister(func() (string, error) { return call("server", "get") }, sender("put"))
	return test
}

func sender(verb string) func(value string) error {
	return func(value string) error {
		_, err := call("server", verb, value)
		return err
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
