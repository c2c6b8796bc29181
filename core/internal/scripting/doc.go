// Package scripting runs Lua scripts and functions (package script) on a node. A script's commands
// run like those of a transaction, and their mutations go into one record. For scripts that take
// longer than a step, see slices.go.
//
//	EVAL ─► engine ─► redis.call ─► admitCall ─► Host.Execute ─► reply as a Lua value
package scripting
