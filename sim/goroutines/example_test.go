package goroutines_test

import (
	"testing"

	"github.com/ember-cluster/ember/sim/goroutines"
)

// This test runs the main package in its directory as the host "db". It checks that the writes
// which the service has acknowledged survive crashes and power losses. The package also needs this
// line:
//
//	func TestMain(m *testing.M) { goroutines.Main(m) }
func Example() {
	_ = func(t *testing.T) { // func TestWritesSurvive(t *testing.T)
		test := goroutines.Test{Hosts: []goroutines.Host{{Name: "db", Package: "."}}}
		get := func(key string) (string, error) { return goroutines.HTTP("GET", "http://db/"+key, "") }
		put := func(key, value string) error {
			_, err := goroutines.HTTP("PUT", "http://db/"+key, value)
			return err
		}
		test.UseWrites(get, put)
		goroutines.Run(t, test)
	}
}
