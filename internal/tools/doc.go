// Package tools holds the subcommands of embernode, in a package for each job:
//
//   - backup: backup-cluster and restore-cluster
//   - dev: dev
//   - directory: init, backup, export-rdb and recover, which work on a node's directory
//   - rediscli and client: cli
//   - reshard: rebalance and drain
//   - status: status
//
// Each takes its arguments and returns the exit status. They share subcommand, which parses the
// flags; connect and remote, which reach the nodes; survey, which asks them all; and progress.
package tools
