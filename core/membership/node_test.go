package membership

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/step"
)

func TestCheckFindsStaleCachedValues(t *testing.T) {
	for _, test := range []struct {
		want  string
		spoil func(*member)
	}{
		{"cached stamp", func(m *member) { m.stamp.Version++ }},
		{"canSend", func(m *member) { m.canSend = false }},
		{"established", func(m *member) { m.discovery.establishedIn, m.discovery.established = m.state, true }},
		{"cached as accurate", func(m *member) { m.registration.accurateIn = m.state }},
		{"next idle check", func(m *member) {
			m.StreamOpened(step.InboundStream|1, peerAddress)
			m.streams.nextIdleCheck = step.Never
		}},
	} {
		m := newMember(t, testOptions())
		m.doOnly(func() { test.spoil(m) })
		if err := m.Check(); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Check() = %v, want an error about %q", err, test.want)
		}
	}
}
