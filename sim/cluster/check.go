package cluster

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// This file calls the checks at the right moments: inspect before a step's effects are carried out,
// checkOutput for each effect, afterStep after them, and checkEnd when the run is over.

// fullCheckInterval is the number of steps between two checks of a node's entire state.
const fullCheckInterval = 256

// afterStep checks the invariants that a step can break.
func (c *Cluster) afterStep(d *driver) {
	if c.Config.Unchecked {
		return
	}
	c.steps++
	c.recordIncarnation(d)
	if d.data.policy != "" && !d.data.loading {
		d.recordStepEnd()
	}
	if c.standalone() {
		d.recordDatabaseSlots()
	}
	d.trackLosses()
	d.checkUncommitted()
	d.checkGap()
	d.recordWallClock()
	c.history.highestWall = max(c.history.highestWall, d.host.Wall())
	if err := d.checkImports(); err != nil {
		c.World.Fail(sim.Violation, "import", err.Error())
		return
	}
	if err := c.checkStaging(d); err != nil {
		c.World.Fail(sim.Violation, "staging", err.Error())
		return
	}
	if d.node.Replication() != nil {
		if !d.node.Withholds() { // a suspended script's writes have no position until it ends
			d.recordEntry()
		}
		if err := d.checkReplicaData(); err != nil {
			c.World.Fail(sim.Violation, "replica data", err.Error())
			return
		}
		if err := c.checkLease(d); err != nil {
			c.World.Fail(sim.Violation, "one primary", err.Error())
			return
		}
		if err := c.checkInSync(d); err != nil {
			c.World.Fail(sim.Violation, "copies in sync", err.Error())
			return
		}
	}
	if err := d.checkLabels(); err != nil {
		c.World.Fail(sim.Violation, "labels", err.Error())
		return
	}
	if c.World.Now() < c.Config.Chaos { // after the heal, the full check is frequent enough
		if err := core.Inspect(d.node).Check(); err != nil {
			c.World.Fail(sim.Violation, "node state", fmt.Sprintf("%s: %v", d.host.Name(), err))
			return
		}
	}
	fullCheck := c.claims[d.index].joining != d.node.Joining() // rare transitions get a full check
	if check, err := c.checkClaims(d); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if check, err := c.agreements.check(d, c.nodes); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if err := d.checkConfigDurable(); err != nil {
		c.World.Fail(sim.Violation, "durable configuration", err.Error())
		return
	}
	if suspicions := c.marks.Hits(marks.SuspicionStarted) + c.marks.Hits(marks.SuspicionConfirmed); suspicions != c.suspicions {
		c.suspicions, fullCheck = suspicions, true
		if err := d.checkAccusations(); err != nil {
			c.World.Fail(sim.Violation, "accusation", err.Error())
			return
		}
	}
	if fullCheck || c.steps%fullCheckInterval == 0 {
		if err := d.node.Check(); err != nil {
			c.World.Fail(sim.Violation, "node state", fmt.Sprintf("%s: %v", d.host.Name(), err))
		}
	}
}

// refuses reports whether the node refuses its data.
func refuses(effects []core.Effect) bool {
	return slices.ContainsFunc(effects, func(e core.Effect) bool { return e.Err != nil && !errors.Is(e.Err, core.ErrBootReused) })
}

// inspect checks the result of a step before its effects are carried out.
func (d *driver) inspect(event core.Event, effects []core.Effect) {
	c := d.cluster
	if c.Config.Unchecked {
		return
	}
	if _, start := event.(*core.Start); start {
		c.checkStart(d)
	}
	if records, loaded := event.(*core.DataRecords); loaded && records.End && !refuses(effects) {
		c.checkLoaded(d)
	}
	if err := d.checkAfterPause(); err != nil {
		c.World.Fail(sim.Violation, "accuracy", err.Error())
	}
	if !c.reconfigures() {
		return
	}
	for i := range effects {
		if err := d.checkReplicable(&effects[i]); err != nil {
			c.World.Fail(sim.Violation, "replica data", err.Error())
		}
		if err := d.checkAppliedOnReply(&effects[i]); err != nil {
			c.World.Fail(sim.Violation, "acknowledged change", err.Error())
		}
	}
}

// checkOutput checks that the node may emit an effect, and returns the name of the check that
// fails.
func (d *driver) checkOutput(effect *core.Effect) (check string, err error) {
	if err := d.checkBootDurable(effect.Kind); err != nil {
		return "boot record", err
	}
	if effect.Kind != core.SendDatagram && effect.Kind != core.SendStream || d.cluster.Config.Unchecked {
		return "", nil
	}
	if err := d.checkProbe(effect); err != nil {
		return "probes", err
	}
	return "durable promise", d.checkPromise(effect.Bytes)
}

// checkEnd runs the checks for the end of a run, and returns the name of the one that fails.
func (c *Cluster) checkEnd(e evidence) (check string, err error) {
	if check, err := c.history.checkAttempts(); err != nil {
		return check, err
	}
	if missing := linearizability.Unlogged(e.operations, e.applied); len(missing) > 0 {
		return "complete log", fmt.Errorf("no node reported a mutation for these acknowledged writes:\n%s", linearizability.List(missing))
	}
	for _, d := range c.nodes {
		if d == nil || d.node == nil {
			continue // it never started
		}
		if err := d.node.Check(); err != nil {
			return "node state", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
		if err := d.ledger.check(d.node.Space()); err != nil {
			return "ledger", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	if err := c.checkScans(); err != nil {
		return "scan", err
	}
	if check, err := c.checkSideTasks(); err != nil {
		return check, err
	}
	if err := c.checkDowntime(); err != nil {
		return "downtime", err
	}
	if err := c.checkDecoding(); err != nil {
		return "understanding", err
	}
	if err := c.checkAccuracy(); err != nil {
		return "accuracy", err
	}
	if err := c.checkGranted(); err != nil {
		return "granted slots", err
	}
	return "agreement", c.checkAgreement()
}

// checkSideTasks runs the checks on side tasks, and returns the name of the one that fails.
func (c *Cluster) checkSideTasks() (check string, err error) {
	if err := c.checkPauses(); err != nil {
		return "pause", err
	}
	if err := c.checkDeletions(); err != nil {
		return "deletion", err
	}
	if err := c.checkQuits(); err != nil {
		return "quit", err
	}
	if err := c.checkCaches(); err != nil {
		return "tracking", err
	}
	if check, err := c.checkReplicaReads(); err != nil {
		return check, err
	}
	if err := c.checkKeylessReads(); err != nil {
		return "keyless read", err
	}
	if err := c.checkDatabases(); err != nil {
		return "databases", err
	}
	if err := c.checkSnapshots(); err != nil {
		return "snapshot", err
	}
	if err := c.checkFunctions(); err != nil {
		return "functions", err
	}
	return "messages", c.checkMessages()
}
