// Package simcommand implements the command line that all simulators share: embersim, which
// simulates Ember, and the programs that package sim/program builds for other protocols. It is an
// implementation package and no API: its names can change in any release.
//
//	embersim ─────┐                                    ┌─► run, replay, view, diverge: one run
//	              ├─► Simulator ─► Main ─► a command ──┼─► sweep, report: many runs
//	sim/program ──┘                                    ├─► shrink
//	                                                   └─► serve ─► the same program in a browser
//
// A [Protocol] offers [Scenario] values, the flags in [Settings] select one, and each run of it
// returns an [Outcome]. When the program is compiled for a browser (js/wasm), Main exports
// functions to the live page instead of parsing a command line.
package simcommand
