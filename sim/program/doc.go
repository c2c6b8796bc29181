// Package program turns a simulation of your protocol into a command-line simulator, with one call.
// It is part of Ember's supported API.
//
//	func main() {
//		program.Main("register", "1", program.Scenario{
//			Name: "swarm", Summary: "reads and writes under all kinds of faults",
//			Simulation: sim.Simulation{Draw: draw, Run: run},
//		})
//	}
//
// The program has the same commands, flags and exit codes as embersim:
//
//	register run --seed 7              run one seed and print how to reproduce it
//	register sweep --seeds 1..5000     run many seeds on all cores
//	register report *.jsonl            merge the results of a sweep on several machines
//	register shrink --seed 7 -o x.sim  minimize a failing run and save it
//	register replay x.sim              replay a saved run
//	register view x.sim                write a page for searching and stepping through a run
//	register serve                     run the protocol live in a browser and inject faults
//	register diverge --seed 7          find where two runs of one seed differ
//	register list                      list the scenarios
//
// Saved runs are interchangeable with those of package simtest.
//
// To show the state and the operations of your processes in the output, implement view.Subject and
// view.Requester. The serve command builds the program for the browser (GOOS=js GOARCH=wasm), so
// all of its imports must compile for that platform.
package program
