package server

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// A pipeline of slow commands is read in short pieces, so that other clients get their turns.
func TestReadSizeFollowsTheRequests(t *testing.T) {
	for _, test := range []struct {
		splitter batchSplitter
		want     clientio.ReadSize
	}{
		{batchSplitter{}, clientio.UsualRead},
		{batchSplitter{input: 16 << 10, took: 200 * time.Microsecond}, clientio.UsualRead},
		{batchSplitter{input: 16 << 10, took: time.Millisecond}, clientio.ShortRead},
		{batchSplitter{input: 16 << 10, took: time.Millisecond, largeRequests: true}, clientio.LongRead},
	} {
		if got := test.splitter.readSize(); got != test.want {
			t.Errorf("%+v: reads of %d bytes, want %d", test.splitter, got, test.want)
		}
	}
}
