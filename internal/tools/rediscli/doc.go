// Package rediscli implements `embernode cli`. It reads the arguments by the rules of redis-cli and
// runs the subcommands of --cluster. Package client sends all other commands.
//
// Unlike in redis-cli, -h and -p override a URL without a password even if they come before it, and
// --cluster check and info print no colors. docs/store/tools.md has the other differences.
package rediscli
