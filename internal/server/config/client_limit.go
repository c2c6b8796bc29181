package config

import "fmt"

// limitClients lowers maxclients to limit, with a warning.
func (c *Config) limitClients(limit int64) {
	if c.Settings.MaxClients <= limit {
		return
	}
	c.warnings = append(c.warnings, warning{"maxclients",
		fmt.Sprintf("reduced to %d, because the open file limit (ulimit -n) is too low for %d", limit, c.Settings.MaxClients)})
	c.Settings.MaxClients = limit
}
