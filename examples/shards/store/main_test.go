package main

import (
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("STORE_SERVE") != "" {
		main()
		return
	}
	goroutines.Main(m)
}

func TestDeployment(t *testing.T) {
	t.Setenv("STORE_SERVE", "1")
	if err := runDemo(t.Output(), os.Args[0]); err != nil {
		t.Fatal(err)
	}
}

// The store is linearizable under crashes, partitions and SIGTERM, which makes a member leave.
func TestSimulation(t *testing.T) {
	hosts := []string{"a", "b", "c"}
	test := goroutines.Test{Every: 50 * time.Millisecond}
	for _, name := range hosts {
		args := []string{"-http", name + ":80", "-member", name + ":7946", "-seeds", "a:7946,b:7946,c:7946"}
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Package: ".", Args: args})
	}
	requests := 0
	url := func(key string) string {
		requests++
		return "http://" + hosts[requests%len(hosts)] + "/" + key
	}
	test.UseStore(
		func(key string) (string, error) { return goroutines.HTTP("GET", url(key), "") },
		func(key, value string) error { _, err := goroutines.HTTP("PUT", url(key), value); return err },
	)
	test.Options.Seeds.First, test.Options.Seeds.Last = 1, 4
	goroutines.Run(t, test)
}
