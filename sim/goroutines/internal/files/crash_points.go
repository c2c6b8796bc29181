package files

// The crash points. See sim.Host.CrashPoint.
const (
	CrashAtWrite = "write" // after a write to a file, or a change of its size
	CrashAtName  = "name"  // after a name was created, renamed or removed
	CrashAtSync  = "sync"  // during a sync, before it takes effect
)
