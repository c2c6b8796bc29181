// Package directory implements the subcommands that work on the directory of a node: init, backup,
// export-rdb and recover.
package directory
