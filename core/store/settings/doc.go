// Package settings defines the configuration of a node. It is an implementation package and no API:
// its names can change in any release.
//
// Every setting has one entry in the table in table.go, which also explains how to add one. The
// command line, the configuration file, CONFIG GET and SET, the defaults, embernode --help and
// docs/store/settings.md are all derived from that table.
//
// [Settings] holds the values that CONFIG SET can change. To change several at once, copy it, call
// [Settings.Set] for each, and replace the original once all have been accepted. The rest of the
// node therefore reads plain fields and never sees half of a change.
//
// A foreign parameter is one that Redis or Valkey has and Ember does not implement. They are listed
// in foreign_table.go, and are accepted and reported unless that would mislead the operator.
//
// # Adding a setting
//
//  1. Add a field for the value: to [Settings] if CONFIG SET can change it, or else to Flags in
//     internal/server/config/flags.go, with a tag that names the setting.
//  2. Add an entry to table.go, whose header explains the options. acllog-max-len is a short one.
//  3. Run "go test ./internal/server/config -rewrite" to update docs/store/settings.md.
//
// The flag, the directive, --help-all and CONFIG GET, SET and REWRITE follow from the entry. Code
// that caches the value refreshes it in SettingsChanged (core/server_settings.go) or in
// Server.reconfigure (internal/server/reconfigure.go).
package settings
