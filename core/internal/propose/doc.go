// Package propose proposes the configuration changes that clients ask for. Each command contributes
// one part with its own reply, and the parts of a transaction are proposed together:
//
//	CLUSTER command ─► one part ─────┐
//	EXEC ─► one part per command ────┴─► propose ─► committed or refused ─► a reply per part
package propose
