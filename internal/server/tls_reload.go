package server

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// reconfigureTLS reloads the certificates even if the file names are the same, because that is how
// they are renewed. If the files are unusable or have expired, the old certificates stay in use.
// That is an error only if the client has named a TLS setting.
func (s *Server) reconfigureTLS(changed *settings.Settings) error {
	bus, ports := s.loop.bus, s.loop.tlsPorts
	if changed.UsesTLS() != s.settings.UsesTLS() {
		return command.SettingRefused("tls-cluster", "enabling or disabling TLS between nodes requires a restart")
	}
	var forClients *tls.Config
	forNodes, err := busTLS(changed)
	if err == nil && ports != nil {
		forClients, err = tlsConfig(&changed.TLSSettings)
	}
	if err == nil {
		err = refuseExpired(forNodes, forClients)
	}
	if err != nil {
		s.log.Warn("cannot apply the TLS configuration", "error", err)
		if asksFor(changed, "tls-") {
			return command.SettingRefused("tls-cert-file", "Unable to update TLS configuration. Check server logs.")
		}
	} else {
		bus.setTLS(forNodes)
		if ports != nil {
			ports.config.Store(forClients)
			ports.userField.Store(new(changed.ClientUser))
		}
		s.watchCertificates(forNodes, forClients)
		if changed.Ciphers != s.settings.Ciphers {
			s.warnIfNoCipher(changed.Ciphers)
		}
	}
	if ports != nil {
		ports.keepAlive.Store(changed.TCPKeepalive * int64(time.Second))
	}
	s.reloadSeconds.Store(changed.ReloadInterval)
	return nil
}

// reloadCertificates implements tls-auto-reload-interval, and warns of an expiry. It runs in its
// own goroutine until ctx ends.
func (s *Server) reloadCertificates(ctx context.Context) {
	if s.loop.tlsPorts == nil && s.loop.bus.tls.Load() == nil {
		return
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for waited := int64(1); ; waited++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if every := s.reloadSeconds.Load(); every > 0 && waited >= every {
			waited = 0
			// It logs any error.
			s.loop.mail.post(func() { _ = s.reconfigureTLS(&s.settings) })
		}
		s.loop.mail.post(s.warnOfExpiry)
	}
}
