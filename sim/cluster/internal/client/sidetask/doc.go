// Package sidetask has what clients do besides operations on data: they subscribe, cache, read at
// replicas and so on. Each task embeds a [client.Side], through which it talks to the nodes, and
// records facts for a check of its own.
//
// To add a task, write its type and add its parser to [Parsers].
package sidetask
