// Package rediscli implements `embernode cli`. It reads the arguments by the rules of redis-cli and
// runs the subcommands of --cluster. Package client sends all other commands.
package rediscli
