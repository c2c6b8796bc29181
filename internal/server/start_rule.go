package server

// startRule decides where a starting node takes its keys from. The first row that applies counts.
// docs/store/persistence.md has the same table, and a test compares the two.
//
// No row deletes anything. A dump that its row does not load, and that is no copy of the log that
// it loads, is the user's from then on: the next save renames it instead of replacing it.
var startRule = []struct {
	when    string
	applies func(startFacts) bool
	then    startAction
}{
	{
		"A restore was interrupted.",
		func(f startFacts) bool { return f.restoring },
		restoreDump,
	}, {
		"Redis has added to the AOF since the node took over from it.",
		func(f startFacts) bool { return f.redisAppended },
		refuseStart,
	}, {
		"`appendonly` is `no`, and the node's own dump has its latest keys.",
		func(f startFacts) bool { return !f.appendOnly && (f.dump.isUnlogged() || f.dump == dumpCurrent) },
		loadDump,
	}, {
		"The node stands in for Redis, and has a data log. The dump was put there after the stop, or is newer than the log, " +
			"or `appendonly` is `no`.",
		func(f startFacts) bool {
			preferred := f.dump == dumpPlaced || f.dump == dumpAhead || (f.dump != dumpNone && !f.appendOnly)
			return f.standsIn && f.hasLog && preferred
		},
		restoreDump,
	}, {
		"Redis has written the dump since the node took over from it.",
		func(f startFacts) bool { return f.redisSaved },
		refuseStart,
	}, {
		"There is an AOF but no data log, and `appendonly` is `yes`.",
		func(f startFacts) bool { return f.hasAOF && !f.hasLog && f.appendOnly },
		loadAOF,
	}, {
		"There is a dump but no data log.",
		func(f startFacts) bool { return f.dump != dumpNone && !f.hasLog },
		loadDump,
	}, {
		"`appendonly` is `no`.",
		func(f startFacts) bool { return !f.appendOnly },
		startEmpty,
	}, {
		"Otherwise",
		func(startFacts) bool { return true },
		loadLog,
	},
}

// startFacts are what a node finds in its directory and its settings.
type startFacts struct {
	appendOnly bool
	// hasLog is set if the node has a data log, or must have one. With appendonly no, only a log
	// with keys counts.
	hasLog, hasAOF bool
	dump           dumpState
	// standsIn is set if Redis would load the dump, and nobody else depends on the node's keys: it
	// has one of Redis's names, is alone, has stopped cleanly, and was not given appendonly yes.
	standsIn bool
	// redisAppended and redisSaved are set if Redis has written those files since redisFiles.adopt.
	redisAppended, redisSaved bool
	// restoring is set if an earlier start has chosen restoreDump and not finished it.
	restoring bool
}

// dumpState is what the dumpRecord says about the file that dbfilename names.
type dumpState uint8

const (
	dumpNone dumpState = iota
	// dumpCopy is the node's own dump. The data log is at least as new.
	dumpCopy
	// dumpCurrent is a dumpCopy that was saved at the last stop, and so has the same keys as the log.
	dumpCurrent
	// dumpUnlogged is the node's own dump from a time without the data log, which lacks its keys.
	dumpUnlogged
	// dumpAhead is a dumpUnlogged that is known to continue from the data log's keys.
	dumpAhead
	// dumpPlaced is a user's dump that was not there when the node stopped cleanly.
	dumpPlaced
	// dumpStray is a dumpPlaced that may be there by accident; see cleanStop.mayBeAccident.
	dumpStray
	// dumpUnknown is any other file. It may be a user's, or one that an earlier release has written.
	dumpUnknown
)

func (d dumpState) isUnlogged() bool { return d == dumpUnlogged || d == dumpAhead }

// startAction is an outcome of the startRule, in the words of the manual.
type startAction string

const (
	loadLog     startAction = "loads the data log"
	loadDump    startAction = "loads the dump"
	loadAOF     startAction = "loads the AOF"
	restoreDump startAction = "moves the data log to `old-log-TIME`, and loads the dump"
	startEmpty  startAction = "starts without keys"
	refuseStart startAction = "refuses to start, and says how to choose"
)

// action applies the startRule.
func (f startFacts) action() startAction {
	for _, row := range startRule {
		if row.applies(f) {
			return row.then
		}
	}
	panic("embernode: the last row of the start rule does not apply")
}
