package main

import (
	"os"
	"testing"

	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestWritesSurvive(t *testing.T) {
	db := goroutines.Host{Name: "db", Package: ".", Env: []string{"NODES=db", "SYNC=" + os.Getenv("SYNC")}}
	test := goroutines.Test{Hosts: []goroutines.Host{db}}
	get := func(key string) (string, error) { return goroutines.HTTP("GET", "http://db/"+key, "") }
	put := func(key, value string) error {
		_, err := goroutines.HTTP("PUT", "http://db/"+key, value)
		return err
	}
	test.UseWrites(get, put)
	goroutines.Run(t, test)
}
