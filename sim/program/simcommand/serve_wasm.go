package simcommand

// hostCommands is empty under WebAssembly, which has no sockets or processes. This also keeps the
// binary that integration/determinism compiles small.
type hostCommands struct{}

func (c *hostCommands) settings() []*Settings { return nil }
