// Package remote is a tool's side of its connections to a running cluster. A [Dialer] holds the
// flags and logs in, [Contacts] chooses among several given nodes, and [Connections] sends commands.
package remote
