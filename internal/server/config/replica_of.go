package config

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// This file has the directives with which Redis forms a primary and its replicas.

var errSentinel = errors.New("there is no Sentinel process, because the nodes fail over by themselves and answer Sentinel's commands. " +
	"docs/store/standalone.md#from-sentinel shows how to change a Compose file")

// asksForSentinel reports whether Redis would run as a Sentinel. Its configuration file could fail
// with a less useful error.
func asksForSentinel(program string, args []string) bool {
	name := filepath.Base(program)
	return name == "redis-sentinel" || name == "valkey-sentinel" || slices.Contains(args, "--sentinel")
}

func (c *Config) setReplicaOf(name string, args []string) error {
	if len(args) == 1 { // Compose files often quote the two words together
		args = strings.Fields(args[0])
	}
	if len(args) != 2 {
		return errArgumentCount
	}
	if strings.EqualFold(args[0], "no") && strings.EqualFold(args[1], "one") {
		c.primary = nil
		return nil
	}
	port, err := parseInteger([]byte(args[1]), 1, 65535-BusPortOffset)
	if err != nil {
		return err
	}
	primary, err := parseSeedPeer(net.JoinHostPort(args[0], strconv.Itoa(int(port))))
	if err != nil {
		return errors.New("the host is missing or invalid")
	}
	c.primary = &primary
	c.errPrimaryInCluster = fmt.Errorf("%s%s: %[2]s directive not allowed in cluster mode; it needs standalone yes", c.position, name)
	return nil
}

// IsStandby reports whether the node has the directive replicaof. Its primary is then its seed peer.
func (c *Config) IsStandby() bool { return c.primary != nil }

func (c *Config) completeReplicaOf() error {
	switch {
	case c.primary == nil:
		return nil
	case !bool(c.Standalone):
		return c.errPrimaryInCluster
	case bool(c.ClusterInit) || (c.given["seed-peers"] && len(c.SeedPeers) > 0):
		return errors.New("replicaof does not go with seed-peers or cluster-init, with which the nodes choose their primary")
	}
	c.SeedPeers = seedPeers{*c.primary}
	address := c.primary.Host + " " + strconv.Itoa(int(c.primary.port))
	c.Settings.Foreign = c.Settings.Foreign.With("replicaof", address).With("slaveof", address)
	return nil
}
