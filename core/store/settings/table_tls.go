package settings

// tlsSettings is the topic "TLS" of table.
var tlsSettings = []Definition{{
	Name: "tls-port", Default: "0", Common: true, kind: startOnly("PORT"),
	Help: `Port for TLS clients; 0 disables TLS. With port 0 it is the only client port.`,
}, {
	Name: "tls-cert-file",
	kind: text("PATH", func(s *Settings) *string { return &s.CertFile }),
	Help: `Certificate of this node, in PEM format.`,
}, {
	Name: "tls-key-file",
	kind: text("PATH", func(s *Settings) *string { return &s.KeyFile }),
	Help: `Private key of the certificate, in PEM format and not encrypted.`,
}, {
	Name: "tls-ca-cert-file",
	kind: text("PATH", func(s *Settings) *string { return &s.CACertFile }),
	Help: `CA certificates that verify clients and other nodes, in PEM format.`,
}, {
	Name: "tls-ca-cert-dir",
	kind: text("PATH", func(s *Settings) *string { return &s.CACertDir }),
	Help: `Directory of CA certificate files.`,
}, {
	Name: "tls-auth-clients", Default: "yes",
	kind: oneOf([]string{"no", "yes", "optional"}, func(s *Settings) *string { return &s.AuthClients }),
	Help: `Whether clients must present a certificate.`,
}, {
	Name: "tls-auth-clients-user", Default: "off",
	kind: oneOf([]string{"CN", "URI", "off"}, func(s *Settings) *string { return &s.ClientUser }),
	Help: `Field of a client's certificate that names the user as which it is logged in: the common name, or
			the first URI among the alternative names that is an enabled user.`,
}, {
	Name: "tls-ciphers",
	kind: text("LIST", func(s *Settings) *string { return &s.Ciphers }),
	Help: `Ciphers to allow below TLS 1.3, in OpenSSL's syntax. It selects among Go's defaults, which are
			ECDHE with AES-GCM, ChaCha20 or AES-CBC. Empty means all of those.`,
}, {
	Name: "tls-protocols",
	kind: text("VERSIONS", func(s *Settings) *string { return &s.Protocols }),
	Help: `TLS versions to allow, in one quoted value. Empty means "TLSv1.2 TLSv1.3".`,
}, {
	Name: "tls-auto-reload-interval", Default: "0",
	kind: number32("SECONDS", func(s *Settings) *int64 { return &s.ReloadInterval }),
	Help: `How often to read the certificate files again. With 0, only CONFIG SET does.`,
}, {
	Name: "tls-cluster", Default: "no",
	kind: yesNo(func(s *Settings) *bool { return &s.BusTLS }),
	Help: `Use TLS with mutual authentication for all traffic between nodes, and for MIGRATE to another
			server. Turning it on or off needs a restart.`,
}, {
	Name: "tls-replication", Default: "no",
	kind: yesNo(func(s *Settings) *bool { return &s.ReplicationTLS }),
	Help: `The same as tls-cluster, except for MIGRATE to another server.`,
}, {
	Name: "tls-cluster-mode", Default: "require",
	kind: oneOf([]string{"require", "prefer", "accept"}, func(s *Settings) *string { return &s.BusTLSMode }),
	Help: `For adding TLS to a running cluster: set all nodes to accept (send plain, receive both), then to
			prefer (send with TLS, receive both), then to require.`,
}, {
	Name: "tls-client-cert-file",
	kind: text("PATH", func(s *Settings) *string { return &s.ClientCertFile }),
	Help: `Certificate with which this node connects to others. Empty means tls-cert-file.`,
}, {
	Name: "tls-client-key-file",
	kind: text("PATH", func(s *Settings) *string { return &s.ClientKeyFile }),
	Help: `Private key of that certificate, in PEM format and not encrypted.`,
}}
