package covered

import (
	"testing"

	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestServer(t *testing.T) {
	goroutines.Run(t, goroutines.Test{Hosts: []goroutines.Host{{Name: "a", Package: "./server"}}})
}
