package membership

import (
	"testing"
	"time"
)

// Every node timeout yields valid failure detector settings with the same proportions.
func TestNodeTimeoutScalesFailureDetection(t *testing.T) {
	m := newMember(t, testOptions())
	for _, timeout := range []int64{60, 300, 6000, 15000, 3_600_000} {
		m.settings.NodeTimeout = timeout
		m.do(m.Reconfigure)
		config := m.options.gossipConfig(&m.settings)
		if want := time.Duration(timeout) * time.Millisecond / 6; config.Validate() != nil || config.ProbeInterval != want || config.ProbeTimeout != want/2 {
			t.Errorf("%d ms: %+v", timeout, config)
		}
	}
}
