package command

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

func TestLibrariesMustFitIntoOneMutationTogether(t *testing.T) {
	const size = 1 << 20
	each := len(rdb.AppendLibrary(nil, string(make([]byte, size))))
	count := 0
	for librariesFit(count*each, size) {
		count++
	}
	if want := keyspace.MaxStringLength/size - 1; count != want {
		t.Errorf("%d libraries of 1 MiB fit, want %d", count, want)
	}
}
