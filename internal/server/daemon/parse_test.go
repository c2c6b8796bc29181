package daemon

import (
	"io"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
)

func parse(t *testing.T, args ...string) *config.Config {
	t.Helper()
	c, err := config.Parse(args, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
