// Package process runs a [sim.Program] outside the simulator: the same code, on this machine's
// sockets, files and clocks. It is part of Ember's supported API.
//
//	err := process.Run(ctx, sim.ProgramFunc(bootReplica), process.Options{
//		Address:   netip.MustParseAddr("10.0.0.7"),
//		Directory: "/var/lib/replica",
//	})
//
// A [Runner] takes the place of the simulator's World. It serializes events from all goroutines,
// asks the process for its next deadline after each, and can boot it again after it calls Crash:
//
//	transport.Bus ──► datagrams, streams ─┐
//	time.Timer ─────► deadline, timers ───┼─► Process.Handle(Event) ──► transport.Bus, Disk, After
//	Input, Call ────► inputs ─────────────┘
//
// It differs from a simulation in these ways:
//   - Random streams differ from run to run unless Options.Seed is set.
//   - A sync takes real time, during which no other event is handled.
//   - The Host methods that need a World have no effect; see [sim.NewHost].
//   - A panic in the process terminates the program.
package process
