package server

import (
	"crypto/tls"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/transport/udp"
)

// CheckConfig returns the error with which Open would refuse a configuration, or the certificates
// and secrets that it names. It opens neither the directory nor a port, so the node may be running.
func CheckConfig(c *config.Config) error {
	_, err := checkPorts(c, &c.Settings, needsBus(c, core.Recovered{}))
	return err
}

// credentials protect the ports. Each is nil if it is not configured.
type credentials struct {
	nodeTLS   *udp.TLS
	clientTLS *tls.Config
	secrets   *seal.Ring
}

// checkPorts checks the settings of the ports, and loads the files that they name.
func checkPorts(c *config.Config, current *settings.Settings, hasBus bool) (loaded credentials, err error) {
	if c.HasPrimaryPort() && !busAuthenticated(c.Bind, current) {
		return loaded, errOpenBus
	}
	if loaded.nodeTLS, err = busTLS(current); err != nil {
		return loaded, err
	}
	if c.UsesTLSForClients() {
		if loaded.clientTLS, err = tlsConfig(&current.TLSSettings); err != nil {
			return loaded, err
		}
	}
	if loaded.secrets, err = clusterSecrets(current); err != nil || !hasBus {
		return loaded, err
	}
	return loaded, c.CheckClusterPort()
}
