// Package client implements `embernode cli`, which stands in for redis-cli in scripts, in health
// checks and on a terminal. Its output and its messages are those of redis-cli, because scripts
// parse them. docs/store/tools.md lists the differences.
//
// Run chooses where the commands come from. A session (session.go) sends them and prints the
// replies (format.go). bulk.go has --scan and --pipe, snapshot.go --rdb, measure.go --bigkeys and
// --latency, and terminal.go the prompt. Package tools has --cluster.
package client
