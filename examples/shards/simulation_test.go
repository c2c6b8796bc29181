package main

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// A holder has answered a request for a key.
type holder struct {
	address string
	epoch   uint64
}

func request(host, key string) (h holder, err error) {
	response, err := (&http.Client{Timeout: 300 * time.Millisecond}).Get("http://" + host + ":80/" + key)
	if err != nil {
		return h, err
	}
	defer response.Body.Close()
	if _, err := fmt.Fscanf(response.Body, "%d from %s in epoch %d\n", new(int), &h.address, &h.epoch); err != nil {
		return h, fmt.Errorf("%s: %s: %w", key, response.Status, err)
	}
	return h, nil
}

// Under crashes and partitions, once a holder has answered, no earlier holder of the key answers.
func TestSimulation(t *testing.T) {
	hosts, keys := []string{"a", "b", "c"}, []string{"k1", "k2", "k3", "k4", "k5", "k6"}
	test := goroutines.Test{Every: 50 * time.Millisecond}
	for _, name := range hosts {
		args := []string{"-http", name + ":80", "-member", name + ":7946", "-seeds", "a:7946,b:7946,c:7946"}
		env := []string{"SHARDS_SECRET=at-least-sixteen-bytes"}
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Package: ".", Args: args, Env: env})
	}
	test.Input = func(r *sim.Random, _ int) []string {
		return []string{hosts[r.IntN(len(hosts))], keys[r.IntN(len(keys))]}
	}
	var mutex sync.Mutex
	latest := map[string]holder{}
	check := func(host, key string) error {
		mutex.Lock()
		before := latest[key]
		mutex.Unlock()
		now, err := request(host, key)
		if err != nil {
			return err
		}
		if now.epoch <= before.epoch && now != before {
			t.Errorf("%s is served by %v after %v", key, now, before)
		}
		mutex.Lock()
		defer mutex.Unlock()
		if now.epoch > latest[key].epoch {
			latest[key] = now
		}
		if before.address != "" && before.address != now.address {
			goroutines.Mark("a key has moved")
		}
		return nil
	}
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			check(in[0], in[1]) // a request may fail during the faults
		}
	}
	test.Recovered = func() error {
		for _, key := range keys {
			if err := check(hosts[0], key); err != nil {
				return err
			}
		}
		return nil
	}
	test.Options.Seeds.First, test.Options.Seeds.Last = 1, 10
	test.Options.Marks = []string{"a key has moved"}
	if directory := os.Getenv("SHARDS_FAILURES"); directory != "" {
		test.Options.Directory, test.Options.ShrinkFor = directory, 10*time.Second
	}
	goroutines.Run(t, test)
}
