package command

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
)

func TestLibrariesMustFitIntoOneMutationTogether(t *testing.T) {
	const size = 1 << 20
	library := Library{Code: string(make([]byte, size))}
	var libraries []Library
	for librariesFit(libraries, size) {
		libraries = append(libraries, library)
	}
	if want := keyspace.MaxStringLength/size - 1; len(libraries) != want {
		t.Errorf("%d libraries of 1 MiB fit, want %d", len(libraries), want)
	}
}
