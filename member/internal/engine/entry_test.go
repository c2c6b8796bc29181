package engine

import (
	"testing"

	"github.com/ember-cluster/ember/core/membership"
)

func TestEntryIsAnnouncedAsRelease080ReadsIt(t *testing.T) {
	var s membership.Settings
	entry{weight: 3, version: 7, isDurable: true, role: replicates}.announce(&s)
	if got := [3]int64{s.AnnounceTLSPort, s.AnnounceClientPort, s.AnnounceClientTLSPort}; got != [3]int64{16388, 7, 3} {
		t.Errorf("the ports are %v", got)
	}
}
