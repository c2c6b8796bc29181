// Package config reads a node's configuration from the command line and from a file in the format
// of redis.conf, prints the help, and rewrites the file for CONFIG REWRITE.
//
// The settings are defined in core/store/settings/table.go, which explains how to add one. Parse starts
// from the defaults in that table, then applies the file's directives in order, then the flags. A
// flag is a directive with "--" before its name. Redis directives that Ember does not implement are
// accepted, with a warning where the difference matters.
package config
