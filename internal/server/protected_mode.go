package server

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/settings"
)

// warnIfClientPortExposed logs a warning if only an explicit bind has turned protected mode off.
func (s *Server) warnIfClientPortExposed() {
	if !s.passwordless || s.settings.ProtectedModeGiven || s.config.LocalOnly(&s.settings, s.passwordless) {
		return
	}
	var open []string
	for _, bind := range s.config.Bind {
		if !bind.Address.IsLoopback() {
			open = append(open, bind.Address.String())
		}
	}
	if len(open) > 0 {
		s.log.Warn("the client port accepts other hosts without a password, because bind is set and protected-mode is not. "+
			"Set requirepass, protected-mode yes to refuse them, or protected-mode no to accept them without this warning",
			"addresses", strings.Join(open, " "), "client_port", s.clientPort)
	}
}

// rewriteConfig runs CONFIG REWRITE. It keeps the settings that mean more if they are given than
// their default does.
func (s *Server) rewriteConfig(current []settings.Parameter) error {
	explicit := slices.Clone(s.explicit)
	if s.settings.ProtectedModeGiven {
		explicit = append(explicit, "protected-mode")
	}
	if s.settings.ReplacementDelayGiven {
		explicit = append(explicit, "cluster-replacement-delay")
	}
	if !s.settings.DefaultSave && !s.settings.AppendOnly {
		explicit = append(explicit, "save")
	}
	if s.settings.StopWritesGiven {
		explicit = append(explicit, "stop-writes-on-bgsave-error")
	}
	return s.config.Rewrite(current, explicit...)
}
