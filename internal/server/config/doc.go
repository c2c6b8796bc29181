// Package config reads a node's configuration from flags and from a file in the format of
// redis.conf, and writes the file for CONFIG REWRITE.
//
// Parse and FromDirectives return a Config, which holds the values at the start. Flags override the
// file, and the file overrides the defaults. Flags declares the directives that appear in --help.
// Those that CONFIG SET can change are validated by core/settings and collected in Config.Settings.
// Redis directives that mean nothing to Ember are accepted, with a warning where the difference
// matters.
package config
