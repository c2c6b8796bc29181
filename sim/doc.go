// Package sim is a deterministic simulator for distributed protocols. It runs any number of hosts,
// with their network, disks and clocks, in one goroutine and in virtual time, and one seed
// determines everything that happens. It is part of Ember's supported API.
//
// # What is simulated
//
// A protocol is written as a [Process]: a step function that receives events (datagrams, stream
// data, its deadline, timers and external inputs) and acts through its [Host]. The host provides a
// network address, a disk, a monotonic clock, a wall clock and random streams. A [Program] creates
// a new process each time its host boots. A [World] owns the hosts and a single event queue:
//
//	           ┌──────────────── World: queue of (time, sequence) ◄───────────────┐
//	           │                                                                  │
//	faults     │ arrivals, deadlines, timers, inputs                     packets, │
//	of a Plan ─┤                                                         timers,  │
//	           ▼                                                        deadlines │
//	Host: paused? slow? ──► Process.Handle(Event) ──► transport.Bus, Disk, After ─┘
//	                                │
//	               hash, trace, invariants, journal
//
// Virtual time jumps from one event to the next, so time in which nothing happens costs nothing.
//
// # Determinism
//
// A run is a function of its [Config] and its [Plan], bit for bit, on every architecture.
// [World.Hash] covers every event and effect. [Twice] runs a configuration twice and reports the
// first event that differs, which is where a process depended on something outside its host, such
// as map order, the real clock or a pointer value.
//
// Random numbers come from streams that are named after their purpose, so draws in one component do
// not shift those in another. The network's draws also depend on the virtual time, so removing one
// packet does not change the fate of later ones.
//
// A library in a process must start no goroutine, and take time and randomness from the host:
//
//   - If it accepts a source, give it rand.NewPCG(h.Random("lib").Uint64(), 0). Global sources do
//     not work even when seeded, because a sweep runs worlds in parallel.
//   - If it ranges over a map, sort its output before you send it.
//   - If it draws from a source that you cannot replace, avoid the calls that use the result. For
//     example, etcd's raft draws its election timeout from crypto/rand, and uses it only when a
//     follower or candidate is ticked. examples/raft therefore uses raft.RawNode, ticks only the
//     leader, and runs the election timer itself.
//
// # Plans and Scripts
//
// Faults and inputs are chosen before the run, by hand or from a [FaultMix], and collected in a
// [Plan], which can be printed, saved, edited, parsed, shrunk and replayed. Applying a plan does
// not draw from any other component's random stream. A [Script] is a plan together with everything
// else that determines a run, in one file.
//
// Two hooks help with rare code paths. [Host.Point] is a buggify point, at which a fault can force
// a rare but legal branch. [Host.Mark] is a coverage counter that shows whether runs reach a place
// in the code.
//
// # Failures
//
// A run ends early with a [Failure] when an invariant ([World.OnEvent]) returns an error, a process
// panics, a process keeps requesting deadlines at one instant, or the caller calls [World.Fail].
// [World.WriteWindow] prints the last events before the failure, and a second run with Config.Trace
// prints all of them. Package view records a run through Config.Observe and writes an interactive
// HTML page.
//
// # Step functions and ordinary Go
//
// A step function needs nothing from Go's runtime, so its runs are the same on every platform, many
// worlds fit in one process, and an invariant can inspect all hosts after each event. Package
// goroutines runs ordinary Go, with goroutines, package net and package os, as a Process. For that
// it patches the runtime, works only on Linux, and needs one process for each run.
//
// # Usage
//
// This world has two hosts, one of which is paused for a while:
//
//	world := sim.New(sim.Config{Seed: 1})
//	world.AddHost("server", sim.ProgramFunc(bootServer), sim.HostOptions{})
//	world.AddHost("client", sim.ProgramFunc(bootClient), sim.HostOptions{})
//	plan, err := sim.ParsePlan(`
//		1s pause hosts=server for=500ms
//		2s input client GET key`)
//	...
//	err = world.Load(plan)
//	...
//	world.Run(10 * time.Second)
//	if failure := world.Failure(); failure != nil { ... }
//
// The package example is complete: a replicated value, a plan and an invariant. The repository's
// examples directory has whole programs that sweep seeds, shrink and view failures, keep them as
// regression tests, and run the same code on real sockets.
package sim

// To add a kind of fault to this package:
//
//  1. Append a FaultKind and its row of faultTraits in fault.go. Existing values must not change.
//  2. Implement it in fault_active.go. fault_busy.go is a small example.
//  3. Add a FaultClass to DefaultFaultMix in swarm.go, or to one scenario's mix.
//  4. If Ember does not promise to survive it, say so in cluster/fault_model.go. If it can destroy
//     synced data or fail a log, say so in internal/spec.
//  5. Add a case to TestFaultsTakeEffectAndHeal.
//  6. Add it to faultTexts and faultGroups in cmd/embersim/faults_page_test.go. Then run
//     "go test ./cmd/embersim -run PageOnFaults -rewrite" to update the manual's list of faults.
