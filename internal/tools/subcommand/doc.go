// Package subcommand parses the flags of a subcommand of embernode, runs it and reports its error.
// It also prints the scripts with which a shell completes those flags.
package subcommand
