package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/transport/udp"
)

// A connection outlives the certificate with which it was made, so nothing fails when that expires.
// The damage shows later, when nodes restart and cannot connect again. The node therefore reports
// the expiry in its log and in INFO, and begins well before.

// The values of tls_certificate_status in INFO.
const (
	certificateValid    = "valid"
	certificateExpiring = "expiring"
	certificateExpired  = "expired"
)

const (
	// A certificate is expiring for its last expiryWarning, or for the last quarter of its lifetime
	// if that is shorter. Automatic renewals usually leave a third.
	expiryWarning = 30 * 24 * time.Hour
	// expiryReminder is the time between two warnings in the log.
	expiryReminder = time.Hour
)

// certificateWatch follows the certificate in use that expires first. It belongs to the loop.
type certificateWatch struct {
	// first is nil if the node uses no TLS.
	first *x509.Certificate
	// logged is the status at loggedAt, the time of the last warning.
	logged   string
	loggedAt time.Time
}

func (w *certificateWatch) status(now time.Time) string {
	lifetime := w.first.NotAfter.Sub(w.first.NotBefore)
	switch left := w.first.NotAfter.Sub(now); {
	case left < 0:
		return certificateExpired
	case left < min(expiryWarning, lifetime/4):
		return certificateExpiring
	}
	return certificateValid
}

// fields returns the fields of INFO server.
func (w *certificateWatch) fields(now time.Time) []command.Field {
	if w.first == nil {
		return nil
	}
	return []command.Field{
		{Name: "tls_certificate_status", Value: w.status(now)},
		{Name: "tls_certificate_expires_in_seconds", Value: strconv.FormatInt(w.first.NotAfter.Unix()-now.Unix(), 10)},
	}
}

// watchCertificates is called when the bus and the TLS port have got their certificates.
func (s *Server) watchCertificates(forNodes *udp.TLS, forClients *tls.Config) {
	var all []*x509.Certificate
	for _, own := range ownCertificates(forNodes, forClients) {
		all = append(all, own.chain()...)
	}
	if len(all) > 0 {
		s.certificates.first = firstToExpire(all)
	}
	s.warnOfExpiry()
}

// warnOfExpiry logs each change of the certificate's status for the worse, and repeats the warning.
func (s *Server) warnOfExpiry() {
	w, now := &s.certificates, time.Now()
	if w.first == nil {
		return
	}
	status := w.status(now)
	if status == w.logged && now.Sub(w.loggedAt) < expiryReminder {
		return
	}
	w.logged = status
	w.loggedAt = now
	details := []any{"subject", w.first.Subject.String(), "not_after", w.first.NotAfter.UTC().Format(time.RFC3339)}
	switch status {
	case certificateExpiring:
		s.log.Warn("a TLS certificate is about to expire: renew it", details...)
	case certificateExpired:
		s.log.Error("a TLS certificate has expired: new connections fail, so renew it before any node restarts", details...)
	}
}

// refuseExpired returns an error if a certificate that the node would present has expired.
func refuseExpired(forNodes *udp.TLS, forClients *tls.Config) error {
	for _, own := range ownCertificates(forNodes, forClients) {
		if leaf := own.presented[0]; time.Now().After(leaf.NotAfter) {
			return fmt.Errorf("the certificate %q expired at %s", leaf.Subject, leaf.NotAfter.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// ownCertificate is what the node presents, beginning with the leaf, and the authorities that it
// trusts, if any.
type ownCertificate struct {
	presented []*x509.Certificate
	roots     *x509.CertPool
}

// ownCertificates returns the certificates of two configurations, either of which may be nil.
func ownCertificates(forNodes *udp.TLS, forClients *tls.Config) (all []ownCertificate) {
	add := func(config *tls.Config, roots *x509.CertPool) {
		own := ownCertificate{roots: roots}
		for _, der := range config.Certificates[0].Certificate {
			// The leaf is never skipped, because loading has parsed it.
			if certificate, err := x509.ParseCertificate(der); err == nil {
				own.presented = append(own.presented, certificate)
			}
		}
		all = append(all, own)
	}
	if forNodes != nil {
		add(forNodes.Server, forNodes.Server.ClientCAs)
		add(forNodes.Client, forNodes.Server.ClientCAs)
	}
	if forClients != nil {
		add(forClients, forClients.ClientCAs)
	}
	return all
}

// chain returns the longest-lived chain from the leaf to an authority, or the leaf alone if it has
// none. The files may hold other certificates, such as a former authority, whose expiry is
// harmless.
func (c ownCertificate) chain() []*x509.Certificate {
	leaf := c.presented[0]
	if c.roots == nil {
		return []*x509.Certificate{leaf}
	}
	options := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, certificate := range c.presented[1:] {
		options.Intermediates.AddCert(certificate)
	}
	// An authority that has expired since is found only as of the time when it issued the leaf.
	for _, options.CurrentTime = range []time.Time{time.Now(), leaf.NotBefore} {
		if chains, err := leaf.Verify(options); err == nil {
			return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return compareExpiry(firstToExpire(a), firstToExpire(b)) })
		}
	}
	return []*x509.Certificate{leaf}
}

func compareExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

func firstToExpire(all []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(all, compareExpiry)
}
