package clients

import (
	"os"
	"testing"

	"github.com/ember-cluster/ember/internal/server/daemon"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestMain(m *testing.M) {
	nodetest.Main(m, func() { os.Exit(daemon.Run(os.Args[1:], os.Stdout, os.Stderr)) })
}
