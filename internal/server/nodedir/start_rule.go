package nodedir

// clusterRule decides where a starting node takes its identity and its cluster from, before the
// startRule decides about its keys. The first row that applies counts.
var clusterRule = []struct {
	applies func(clusterFacts) bool
	then    clusterAction
}{
	{
		// The node has served since it adopted nodes.conf, which now has other nodes, roles or slots.
		func(f clusterFacts) bool { return f.tookOver && f.hasNodeLog && f.hasLayout && !f.sameLayout },
		refuseLayout,
	}, {
		// The node could adopt nodes.conf, but another has done so here, and its logs are gone.
		func(f clusterFacts) bool { return f.tookOver && !f.hasNodeLog && f.hasLayout && f.mayTakeOver },
		refuseLayout,
	}, {
		// The node has begun to adopt nodes.conf but never served, and the file has changed or is gone.
		func(f clusterFacts) bool { return f.waits && (!f.sameLayout || !f.hasNodeLog) },
		startOver,
	}, {
		// The node is new, may adopt a nodes.conf, and finds one with slots.
		func(f clusterFacts) bool { return !f.hasNodeLog && f.mayTakeOver && f.hasLayout },
		useLayout,
	}, {
		func(clusterFacts) bool { return true },
		useNodeLog,
	},
}

// clusterFacts are what a node finds about its cluster in its directory and its settings.
type clusterFacts struct {
	hasNodeLog bool
	// mayTakeOver is config.Config.MayTakeOverCluster.
	mayTakeOver bool
	// hasLayout is set if there is a nodes.conf that has slots or is invalid. sameLayout is set if
	// it leads to the cluster that an earlier boot has derived.
	hasLayout, sameLayout bool
	// waits is set if an earlier boot has begun to take over, and tookOver if one may have served.
	waits, tookOver bool
}

// clusterAction is an outcome of the clusterRule.
type clusterAction string

const (
	useNodeLog   clusterAction = "ignores `nodes.conf`"
	useLayout    clusterAction = "adopts `nodes.conf`"
	startOver    clusterAction = "renames its logs to `unused-*`, and starts as a new node"
	refuseLayout clusterAction = "refuses to start, and says how to choose"
)

// action applies the clusterRule.
func (f clusterFacts) action() clusterAction {
	for _, row := range clusterRule {
		if row.applies(f) {
			return row.then
		}
	}
	panic("embernode: the last row of the cluster rule does not apply")
}

// startRule decides where a starting node takes its keys from. The first row that applies counts.
// docs/store/directory.md has the same table, and a test compares the two.
//
// No row deletes a key. A dump that its row does not load, and that is no copy of the log that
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
		"The node is a new replica, by `nodes.conf` or `replicaof`.",
		func(f startFacts) bool { return f.newReplica },
		syncFromPrimary,
	}, {
		"Redis has added to the AOF since the node adopted its files.",
		func(f startFacts) bool { return f.redisAppended },
		refuseStart,
	}, {
		"The node would stand in for Redis but for `appendonly yes`, and an AOF was put there after the stop.",
		func(f startFacts) bool { return f.placedAOF },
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
		"Redis has written the dump since the node adopted its files.",
		func(f startFacts) bool { return f.redisSaved },
		refuseStart,
	}, {
		"There is a data log, and a dump was put there while the node was down.",
		func(f startFacts) bool { return f.hasLog && (f.dump == dumpPlaced || f.dump == dumpStray) },
		refuseDump,
	}, {
		"There is an AOF but no data log, `appendonly` is `yes`, and the node prefers no dump.",
		func(f startFacts) bool { return f.hasAOF && !f.hasLog && f.appendOnly && !f.dumpBeatsAOF },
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
	// with keys counts. None does while the node waits to take over, because it is only a copy.
	hasLog, hasAOF bool
	dump           dumpState
	// standsIn is set if Redis would load the dump, and nobody else depends on the node's keys: it
	// has one of Redis's names, is alone, has stopped cleanly, and was not given appendonly yes.
	standsIn bool
	// redisAppended and redisSaved are set if Redis has written those files since redisFiles.adopt.
	redisAppended, redisSaved bool
	// placedAOF is set if Redis would load an AOF that has appeared since a lone node's clean stop.
	placedAOF bool
	// dumpBeatsAOF is set if there are both, and Redis would load the dump.
	dumpBeatsAOF bool
	// newReplica is set if the node is to be a replica, and has never followed its primary.
	newReplica bool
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
	// dumpDiverged is a dumpUnlogged from a clean stop that may lack writes of the data log.
	dumpDiverged
	// dumpPlaced is a user's dump that was not there when the node last ran.
	dumpPlaced
	// dumpStray is a dumpPlaced that may be there by accident; see cleanStop.mayBeAccident.
	dumpStray
	// dumpUnknown is any other file. It may be a user's, or one that an earlier release has written.
	dumpUnknown
)

func (d dumpState) isUnlogged() bool { return d == dumpUnlogged || d == dumpAhead || d == dumpDiverged }

// startAction is an outcome of the startRule, in the words of the manual.
type startAction string

const (
	loadLog         startAction = "loads the data log"
	loadDump        startAction = "loads the dump"
	loadAOF         startAction = "loads the AOF"
	restoreDump     startAction = "moves the data log to `old-log-TIME`, and loads the dump"
	syncFromPrimary startAction = "loads neither the dump nor the AOF, and gets its keys from its primary"
	startEmpty      startAction = "starts without keys"
	refuseDump      startAction = "refuses to start, and names the command that loads the dump"
	refuseStart     startAction = "refuses to start, and says how to choose"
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
