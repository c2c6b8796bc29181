package server

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// OpenSSL's keywords for groups of cipher suites.
const (
	anyCipher = "ALL DEFAULT PROFILE=SYSTEM HIGH ECDH ECDHE EECDH kECDHE kEECDH "
	withECDSA = anyCipher + "ECDSA aECDSA "
	withRSA   = anyCipher + "aRSA "
	aesGCM    = "AES AESGCM TLSv1.2 "
	aesCBC    = "AES CBC SHA SHA1 TLSv1 TLSv1.0 "
	chaCha    = "CHACHA20 TLSv1.2 "
)

// cipherSuites are Go's defaults below TLS 1.3, each with the words that select it in OpenSSL.
var cipherSuites = []struct {
	id    uint16
	words string
}{
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, withECDSA + aesGCM + "AES128 ECDHE-ECDSA-AES128-GCM-SHA256"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, withECDSA + aesGCM + "AES256 ECDHE-ECDSA-AES256-GCM-SHA384"},
	{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, withECDSA + chaCha + "ECDHE-ECDSA-CHACHA20-POLY1305"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, withECDSA + aesCBC + "AES128 ECDHE-ECDSA-AES128-SHA"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, withECDSA + aesCBC + "AES256 ECDHE-ECDSA-AES256-SHA"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, withRSA + aesGCM + "AES128 ECDHE-RSA-AES128-GCM-SHA256"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, withRSA + aesGCM + "AES256 ECDHE-RSA-AES256-GCM-SHA384"},
	{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, withRSA + chaCha + "ECDHE-RSA-CHACHA20-POLY1305"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, withRSA + aesCBC + "AES128 ECDHE-RSA-AES128-SHA"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, withRSA + aesCBC + "AES256 ECDHE-RSA-AES256-SHA"},
}

// tlsCiphers returns the cipher suites that a tls-ciphers list allows, or nil for an empty list.
func tlsCiphers(list string) (allowed []uint16, err error) {
	if list == "" {
		return nil, nil
	}
	rules := strings.FieldsFunc(list, func(c rune) bool { return strings.ContainsRune(":,; ", c) })
	for _, suite := range cipherSuites {
		if allowsCipher(rules, strings.Fields(suite.words)) {
			allowed = append(allowed, suite.id)
		}
	}
	if allowed == nil {
		return nil, fmt.Errorf("tls-ciphers: %q allows none of the supported ciphers, which are ECDHE with AES or ChaCha20", list)
	}
	return allowed, nil
}

// warnIfNoCipher logs a warning if a tls-ciphers list leaves only TLS 1.3.
func (s *Server) warnIfNoCipher(list string) {
	if _, err := tlsCiphers(list); err != nil {
		s.log.Warn("TLS connections need TLS 1.3", "reason", err)
	}
}

// allowsCipher evaluates OpenSSL's rules for the suite with the given words. A rule is words joined
// by +, all of which must match. It adds the suite, unless it begins with - (remove), ! (remove for
// good) or + (reorder, which Go leaves to itself).
func allowsCipher(rules, words []string) (allowed bool) {
	lacks := func(word string) bool { return !slices.Contains(words, word) }
	for _, rule := range rules {
		selector, _, _ := strings.Cut(strings.TrimLeft(rule, "!-+"), "@") // as in DEFAULT@SECLEVEL=2
		if slices.ContainsFunc(strings.Split(selector, "+"), lacks) {
			continue
		}
		switch rule[0] {
		case '!':
			return false
		case '-':
			allowed = false
		case '+':
		default:
			allowed = true
		}
	}
	return allowed
}
