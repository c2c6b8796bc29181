package server

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/textfile"
)

// tlsConfig loads the configured certificates. An error is one line.
func tlsConfig(s *settings.TLSSettings) (*tls.Config, error) {
	certificate, err := loadCertificate("tls-cert-file", s.CertFile, "tls-key-file", s.KeyFile)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{certificate}}
	if config.MinVersion, config.MaxVersion, err = tlsVersions(s.Protocols); err != nil {
		return nil, err
	}
	if config.CipherSuites, err = tlsCiphers(s.Ciphers); err != nil {
		if config.MaxVersion < tls.VersionTLS13 {
			return nil, err
		}
		config.MinVersion = tls.VersionTLS13 // the list does not apply to its ciphers
	}
	if s.AuthClients == "no" {
		return config, nil
	}
	config.ClientAuth = tls.RequireAndVerifyClientCert
	if s.AuthClients == "optional" {
		config.ClientAuth = tls.VerifyClientCertIfGiven
	}
	config.ClientCAs, err = clientCAs(s)
	return config, err
}

// loadCertificate loads a certificate and its key from the files that two settings name.
func loadCertificate(certSetting, certFile, keySetting, keyFile string) (tls.Certificate, error) {
	if certFile == "" || keyFile == "" {
		return tls.Certificate{}, fmt.Errorf("%s and %s must both be set", certSetting, keySetting)
	}
	chain, chainErr := readPEM(certFile)
	key, keyErr := readPEM(keyFile)
	certificate, err := tls.X509KeyPair(chain, key)
	if err = cmp.Or(chainErr, keyErr, err); err != nil {
		return tls.Certificate{}, fmt.Errorf("%s, %s: %w", certSetting, keySetting, err)
	}
	return certificate, nil
}

// maxPEMBytes is the size limit of a file of certificates or keys.
const maxPEMBytes = 16 << 20

// readPEM reads a file whose name may come from CONFIG SET. It accepts only a regular file, because
// a pipe or a device could block the loop or never end.
func readPEM(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxPEMBytes) {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MiB", path, maxPEMBytes>>20)
	}
	return textfile.ReadFile(path)
}

// tlsVersionNames lists the TLS versions under Redis's names, oldest first.
var tlsVersionNames = []struct {
	name    string
	version uint16
}{
	{"tlsv1", tls.VersionTLS10}, {"tlsv1.1", tls.VersionTLS11}, {"tlsv1.2", tls.VersionTLS12}, {"tlsv1.3", tls.VersionTLS13},
}

// tlsVersions returns the lowest and highest version of a tls-protocols list.
func tlsVersions(list string) (least, most uint16, err error) {
	if list == "" {
		return tls.VersionTLS12, tls.VersionTLS13, nil
	}
	named := map[string]bool{}
	for _, word := range strings.Fields(list) {
		named[strings.ToLower(word)] = true
	}
	known := 0
	for _, v := range tlsVersionNames {
		if !named[v.name] {
			continue
		}
		if known++; least == 0 {
			least = v.version
		}
		most = v.version
	}
	if known == 0 || known < len(named) || int(most-least) != known-1 {
		return 0, 0, fmt.Errorf("tls-protocols: argument must be consecutive versions between TLSv1 and TLSv1.3, not %q", list)
	}
	return least, most, nil
}

// clientCAs loads the certificate authorities that client certificates are verified against.
func clientCAs(s *settings.TLSSettings) (*x509.CertPool, error) {
	var files []string
	if s.CACertFile != "" {
		files = append(files, s.CACertFile)
	}
	if s.CACertDir != "" {
		entries, err := os.ReadDir(s.CACertDir)
		if err != nil {
			return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
		}
		for _, entry := range entries {
			files = append(files, filepath.Join(s.CACertDir, entry.Name()))
		}
	}
	pool := x509.NewCertPool()
	found := false
	for _, file := range files {
		content, err := readPEM(file)
		if err != nil && file == s.CACertFile {
			return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
		found = pool.AppendCertsFromPEM(content) || found
	}
	if !found {
		return nil, errors.New("tls-ca-cert-file or tls-ca-cert-dir must contain a certificate, unless tls-auth-clients is no")
	}
	return pool, nil
}
