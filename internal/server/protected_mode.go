package server

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/store/settings"
)

// isProtected reports whether protected mode refuses the clients of other hosts.
func (s *Server) isProtected() bool { return s.settings.ProtectedMode && s.passwordless }

// requiresCertificates reports whether every client that connects over TCP needs a certificate.
func (s *Server) requiresCertificates() bool {
	c := s.config
	hasTLS := c.TLSPort != 0 || c.TLSPrimaryPort != 0
	hasPlain := s.clientPort != 0 || c.PrimaryPort != 0
	return hasTLS && !hasPlain && s.settings.AuthClients == "yes"
}

// excludesHost implements core.Options.ExcludesHost. A node with the cluster secret, or with a
// certificate that the bus has verified, needs no access to the client port.
func (s *Server) excludesHost(host netip.Addr) (reason string) {
	switch {
	case s.settings.AuthenticatesBus():
	case s.requiresCertificates():
		return "this node's clients need a certificate, so nodes need one too, or the cluster secret. " +
			"Give all nodes tls-cluster yes, or the same cluster-secret-file"
	case host.Unmap().IsLoopback():
	case s.isProtected():
		return "protected mode refuses the nodes of other hosts, because the default user has no password. " +
			"Give all nodes the same requirepass or cluster-secret-file, or, if only trusted hosts can reach them, protected-mode no"
	case exposed(s.config.Bind) && !exposed(s.clientFlags(&s.settings).Bind):
		return "CONFIG SET bind has closed the client port to other hosts. Set bind to an address that they can reach"
	}
	return ""
}

// rewriteConfig runs CONFIG REWRITE. It keeps the settings that mean more if they are given than
// their default does.
func (s *Server) rewriteConfig(current []settings.Parameter) error {
	explicit := slices.Clone(s.explicit)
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
