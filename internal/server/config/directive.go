package config

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/spelling"
)

var (
	errUnknown       = errors.New("unknown directive")
	errArgumentCount = errors.New("wrong number of arguments")
)

// apply applies a directive that may come from the file or from the command line. The name must be
// canonical, and the caller adds it to the error.
func (c *Config) apply(name string, args []string) error {
	if d, ok := settings.Lookup(name); ok {
		return c.applySetting(&d, args)
	}
	switch name {
	case "user":
		return c.addUser(args)
	case "loadmodule":
		c.warnIgnored(name, "Ember does not support modules")
		return nil
	case "replicaof", "slaveof":
		return c.setReplicaOf(name, args)
	case "sentinel":
		return errSentinel
	}
	if f, ok := settings.FindForeign(name); ok {
		return c.applyForeign(&f, args)
	}
	return errUnknown
}

func (c *Config) applySetting(d *settings.Definition, args []string) error {
	if len(args) == 0 || len(args) > 1 && !d.List {
		return errArgumentCount
	}
	points := c.Settings.Save
	if err := c.set(d, strings.Join(args, " ")); err != nil {
		return err
	}
	if d.Name == "save" && c.Settings.Save != "" { // save points add up, and "" clears them
		c.Settings.Save = strings.TrimSpace(points + " " + c.Settings.Save)
	}
	c.given[d.Name] = true
	return nil
}

func (c *Config) applyForeign(f *settings.Foreign, args []string) error {
	value, different, err := f.Take(args)
	if err != nil {
		return err
	}
	if f.Name == "databases" {
		c.databases, _ = strconv.Atoi(args[0]) // Take has checked it
	}
	if f.Name == "cluster-enabled" {
		c.clusterEnabled = strings.ToLower(args[0])
	}
	if different {
		c.warnIgnored(f.Name, f.Instead)
	}
	if value != f.Value || c.given[f.Name] {
		c.Settings.Foreign, c.given[f.Name] = c.Settings.Foreign.With(f.Name, value), true
	}
	return nil
}

// warnIgnored warns that a directive has no effect. Directives that have the same explanation share
// one warning.
func (c *Config) warnIgnored(name, explanation string) {
	for i := range c.warnings {
		if w := &c.warnings[i]; w.text == explanation {
			if !slices.Contains(strings.Fields(w.directive), name) {
				w.directive += " " + name
			}
			return
		}
	}
	c.warnings = append(c.warnings, warning{name, explanation})
}

// suggestion returns a hint with the known name that is nearest to name, or "" if none is near.
// format quotes the known name.
func suggestion(name, format string, extraNames ...string) string {
	names := append(settings.Names(), extraNames...)
	for _, d := range settings.Definitions() {
		names = append(append(names, d.Name), d.Aliases...)
	}
	return spelling.Hint(name, format, names)
}
