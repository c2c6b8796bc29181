//go:build !linux

package daemon

import "github.com/ember-cluster/ember/internal/server/config"

// hideSecrets returns args, because only Linux is known to show a changed command line.
func hideSecrets(args []string) []string { return args }

// dropRoot does nothing, because the image is for Linux.
func dropRoot(*config.Config) (needsRoot string, err error) { return "", nil }
