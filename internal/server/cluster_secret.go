package server

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/internal/server/config"
)

// clusterSecrets loads the configured cluster secrets, or returns nil if there are none. An error
// is one line and never contains a secret.
func clusterSecrets(s *settings.Settings) (*seal.Ring, error) {
	name, text := "cluster-secret", s.ClusterSecret
	switch {
	case s.ClusterSecret != "" && s.ClusterSecretFile != "":
		return nil, errors.New("cluster-secret and cluster-secret-file cannot both be set")
	case s.ClusterSecret == "" && s.ClusterSecretFile == "" && sealModes[s.ClusterSecretMode] != seal.Require:
		return nil, errors.New("cluster-secret-mode " + s.ClusterSecretMode + " needs a secret")
	case s.ClusterSecret == "" && s.ClusterSecretFile == "":
		return nil, nil
	case s.ClusterSecretFile != "":
		// The bytes are key material, so they are not decoded as text: a node that dropped a byte
		// order mark would derive other keys than its running peers.
		content, err := os.ReadFile(s.ClusterSecretFile)
		if err != nil {
			return nil, fmt.Errorf("cluster-secret-file %s: %w", s.ClusterSecretFile, config.ReasonOf(err))
		}
		name, text = "cluster-secret-file "+s.ClusterSecretFile, string(content)
	}
	secrets, err := seal.ParseRing(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return secrets, nil
}

// changedSecrets loads the secrets for CONFIG SET. It rereads the file even if the name is the
// same. If the file is unusable and the client has named no setting of the secret, it returns nil
// so that the old secrets stay in use.
func (s *Server) changedSecrets(changed *settings.Settings) (*seal.Ring, error) {
	before := &s.settings
	secrets, err := clusterSecrets(changed)
	same := changed.ClusterSecret == before.ClusterSecret && changed.ClusterSecretFile == before.ClusterSecretFile
	switch {
	case err != nil && !asksFor(changed, "cluster-secret"):
		s.log.Warn("cannot reload the cluster secrets, keeping the old ones", "error", err)
		return nil, nil
	case err != nil:
		return nil, command.SettingRefused("cluster-secret", err.Error())
	case !same && (secrets == nil) != (len(s.loop.bus.sealed) == 0):
		return nil, command.SettingRefused("cluster-secret", "enabling or disabling the cluster secret requires a restart")
	}
	return secrets, nil
}

// sealModes maps the values of cluster-secret-mode to modes.
var sealModes = map[string]seal.Mode{"require": seal.Require, "prefer": seal.Prefer, "accept": seal.Accept}

// setSecrets sets the mode of a sealed bus, and its secrets unless they are nil.
func (b *bus) setSecrets(secrets *seal.Ring, mode seal.Mode) {
	for _, port := range b.sealed {
		if secrets != nil {
			port.SetRing(secrets)
		}
		port.SetMode(mode)
	}
}

// exposedAddresses returns the addresses at which other hosts can reach the bus.
func (b *bus) exposedAddresses() (open []string) {
	for _, port := range b.ports {
		if address := port.LocalAddress().Addr(); !address.IsLoopback() {
			open = append(open, address.String())
		}
	}
	return open
}

// excludesOtherHosts reports whether no password admits an unknown node of another host.
func (s *Server) excludesOtherHosts() bool { return s.excludesHost(netip.Addr{}) != "" }

// busProtection returns the field of INFO that says what keeps other hosts off the bus.
func (s *Server) busProtection() command.Field {
	protection := "none"
	switch {
	case s.settings.AuthenticatesBus():
		protection = "encrypted"
	case len(s.loop.bus.exposedAddresses()) == 0:
		protection = "local"
	case s.excludesOtherHosts():
		protection = "closed"
	case s.loop.node.BusRequiresPassword():
		protection = "password"
	}
	return command.Field{Name: "cluster_bus_protection", Value: protection}
}

// warnIfBusExposed logs a warning if anyone outside the cluster could use the cluster port.
func (s *Server) warnIfBusExposed() {
	open := s.loop.bus.exposedAddresses()
	file, mode := s.settings.ClusterSecretFile, s.settings.ClusterSecretMode
	sealed, encrypted := len(s.loop.bus.sealed) > 0, s.settings.UsesTLS()
	protected := s.settings.AuthenticatesBus()
	isOpen := !protected && len(open) > 0 && !s.excludesOtherHosts()
	switch {
	case !protected && encrypted:
		s.log.Warn("the cluster port is not protected yet, because tls-cluster-mode is not require",
			"tls_cluster_mode", s.settings.BusTLSMode)
	case !protected && sealed:
		s.log.Warn("the cluster port is not protected yet, because cluster-secret-mode is not require", "cluster_secret_mode", mode)
	case isOpen && s.loop.node.BusRequiresPassword():
		s.log.Warn("the cluster port asks unknown nodes for the password, but does not protect the traffic between members. "+
			"For that, give all nodes the same --cluster-secret-file or --tls-cluster yes",
			"addresses", strings.Join(open, " "), "cluster_port", s.busPort)
	case isOpen:
		s.log.Warn("THE CLUSTER PORT IS UNPROTECTED, as is the client port: protected-mode is off and there is no password, so any host "+
			"that reaches either can read and change the data. Give all nodes the same --requirepass",
			"addresses", strings.Join(open, " "), "cluster_port", s.busPort)
	case file != "":
		// The group may read it, because that is how root shares a file with a service.
		if info, err := os.Stat(file); err == nil && info.Mode()&0o027 != 0 {
			s.log.Warn("the cluster secret file is accessible to other users", "file", file, "mode", info.Mode().Perm().String())
		}
	}
}
