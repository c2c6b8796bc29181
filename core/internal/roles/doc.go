// Package roles derives from the configuration what a node is for each slot: its owner, the source
// or the target of a key-by-key migration, or its former owner during a handover. The command path
// reads these sets as plain fields to route a command.
package roles
