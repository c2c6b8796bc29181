// Package step defines what the components of a node share during one step: the clock, the IDs of
// the driver's resources, the effects and the log events. It is an implementation package and no
// API: its names can change in any release.
//
// A node consists of components, such as the cluster protocols and the data log. During a call of
// core.Node.Step, each may emit effects for the driver. They all point to one [Current], so the
// effects are in the order in which they were emitted:
//
//	Begin(clock) ──► component ── Emit ──►┐
//	                   └──► component ────► Effects ──► driver
//
// [Pace] spreads a long copy of keys over many steps.
package step
