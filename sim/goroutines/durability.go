package goroutines

import (
	"fmt"
	"strings"
	"sync"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/models"
)

// UseWrites makes the test check that acknowledged writes survive. The clients put a new key with
// each input. After the faults, get must return the value of each key whose put has returned nil.
// A missing key must read as "".
//
// It assumes less than [Test.UseStore], whose other rules apply: nothing is read amid the faults,
// and a write has Test.RecoveryTime to become visible.
func (test *Test) UseWrites(get func(key string) (string, error), put func(key, value string) error) {
	d := &durability{}
	d.draw = func(_ *sim.Random, value string) []string { return []string{"put", "key-" + value, value} }
	d.call = func(in []string) (string, error) {
		if in[0] == "put" {
			return models.Done, d.record(in, put(in[1], in[2]))
		}
		return get(in[1])
	}
	d.install(test, func() error {
		for ; len(d.unseen) > 0; d.unseen = d.unseen[1:] {
			write := d.unseen[0]
			value, err := d.perform("get", write[1])
			if err != nil {
				return err
			}
			if value != write[2] {
				return lostWrite(fmt.Sprintf("%s was acknowledged, but the key reads as %q", strings.Join(write, " "), value))
			}
		}
		return nil
	})
}

// UseSet is like [Test.UseWrites] for a service that lists all its values, such as the rows of a
// table or the messages of a topic. The order does not matter, and a value may occur twice.
func (test *Test) UseSet(add func(value string) error, list func() ([]string, error)) {
	d := &durability{}
	d.draw = func(_ *sim.Random, value string) []string { return []string{"add", value} }
	d.call = func(in []string) (string, error) {
		if in[0] == "add" {
			return models.Done, d.record(in, add(in[1]))
		}
		values, err := list()
		return strings.Join(values, " "), err
	}
	d.install(test, func() error {
		reply, err := d.perform("list")
		if err != nil {
			return err
		}
		if lost := models.DescribeLost(d.unseen, reply); lost != "" {
			return lostWrite(lost)
		}
		return nil
	})
}

// A durability is a workload whose last reads are its only check.
type durability struct {
	workload
	mutex sync.Mutex // guards unseen
	// unseen has the acknowledged writes that the last reads still have to find.
	unseen [][]string
}

func (d *durability) install(test *Test, lastReads func() error) {
	d.check = func([]models.Invocation) checker.Report { return checker.Report{Verdict: checker.Legal} }
	d.workload.install(test, func() error {
		d.mutex.Lock()
		defer d.mutex.Unlock()
		return lastReads()
	})
}

// record keeps a write if it has succeeded, and returns its error.
func (d *durability) record(write []string, err error) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if err == nil {
		d.unseen = append(d.unseen, write)
	}
	return err
}

// A lostWrite is the error of last reads that work, but lack an acknowledged write.
type lostWrite string

func (e lostWrite) Error() string { return string(e) }
