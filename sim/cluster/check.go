package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// This file calls the checks at the right moments: inspect before a step's effects are carried out,
// checkOutput for each effect, afterStep after them, and checkEnd when the run is over.

// fullCheckInterval is the number of steps of nodes between two checks that walk over a node's
// whole state.
const fullCheckInterval = 256

// stepped checks the invariants that a step of a node can break.
func (c *Cluster) stepped(d *driver) {
	if c.Config.Unchecked {
		return
	}
	c.steps++
	c.noteIncarnation(d)
	if d.data.policy != "" && !d.data.loading {
		d.noteData()
	}
	if !d.data.loading {
		d.showLosses()
	}
	if err := d.checkImports(); err != nil {
		c.World.Fail(sim.Violation, "import", err.Error())
		return
	}
	if err := c.checkStaging(d); err != nil {
		c.World.Fail(sim.Violation, "staging", err.Error())
		return
	}
	if c.replicated() {
		// what a suspended script has done has no position before the script ends
		if !d.node.Withholds() {
			d.noteEntry()
		}
		if err := c.checkReign(d); err != nil {
			c.World.Fail(sim.Violation, "one primary", err.Error())
			return
		}
		if err := c.checkCopies(d); err != nil {
			c.World.Fail(sim.Violation, "copies in sync", err.Error())
			return
		}
	}
	// what a node may do from one step to the next
	turned := c.claims[d.index].joining != d.node.Joining()
	if check, err := c.checkClaims(d); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if check, err := c.agreements.check(d, c.nodes); err != nil {
		c.World.Fail(sim.Violation, check, err.Error())
		return
	}
	if err := d.checkInForce(); err != nil {
		c.World.Fail(sim.Violation, "durable configuration", err.Error())
		return
	}
	if suspicions := c.marks.Hits(marks.SuspicionStarted) + c.marks.Hits(marks.SuspicionConfirmed); suspicions != c.suspicions {
		c.suspicions, turned = suspicions, true
		if err := d.checkAccusations(); err != nil {
			c.World.Fail(sim.Violation, "accusation", err.Error())
			return
		}
	}
	if turned || c.steps%fullCheckInterval == 0 {
		if err := d.node.Check(); err != nil {
			c.World.Fail(sim.Violation, "node state", fmt.Sprintf("%s: %v", d.host.Name(), err))
		}
	}
}

// refuses reports whether one of the effects is an error.
func refuses(effects []core.Effect) bool {
	return slices.ContainsFunc(effects, func(e core.Effect) bool { return e.Err != nil })
}

// inspect looks at what a Step has come to before anybody else sees it.
func (d *driver) inspect(event core.Event, effects []core.Effect) {
	c := d.cluster
	if c.Config.Unchecked {
		return
	}
	if _, start := event.(*core.Start); start {
		c.begins(d)
	}
	if records, loaded := event.(*core.DataRecords); loaded && records.End && !refuses(effects) {
		c.loaded(d)
	}
	if err := d.checkAwake(); err != nil {
		c.World.Fail(sim.Violation, "accuracy", err.Error())
	}
	if !c.reconfigures() {
		return
	}
	for i := range effects {
		if err := d.checkInForceByNow(&effects[i]); err != nil {
			c.World.Fail(sim.Violation, "acknowledged change", err.Error())
		}
	}
}

// checkSaid checks that the node may say what it is about to say, and names the check that fails.
func (d *driver) checkSaid(effect *core.Effect) (check string, err error) {
	if err := d.checkAnnounced(effect.Kind); err != nil {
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

// checkEnd checks what must hold when everything has come to rest, and names the check that fails.
func (c *Cluster) checkEnd(e evidence) (check string, err error) {
	if check, err := c.history.checkAttempts(); err != nil {
		return check, err
	}
	if c.replicated() {
		return c.checkReplicated()
	}
	if missing := linearizability.Unlogged(e.operations, e.applied); len(missing) > 0 {
		return "complete log", fmt.Errorf("acknowledged, and yet no node reports an effect:\n%s", linearizability.List(missing))
	}
	for _, d := range c.nodes {
		if d == nil || d.node == nil {
			continue // it never came up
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
	if check, err := c.checkErrands(); err != nil {
		return check, err
	}
	if err := c.checkUnderstood(); err != nil {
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

// checkReplicated checks what must hold when everything has come to rest.
func (c *Cluster) checkReplicated() (check string, err error) {
	for _, d := range c.nodes {
		if err := d.node.Check(); err != nil {
			return "node state", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	if err := c.checkAcknowledged(); err != nil {
		return "acknowledged write", err
	}
	return "agreement", c.checkAgreement()
}

// checkErrands checks what has come of all errands, and names the check that fails.
func (c *Cluster) checkErrands() (check string, err error) {
	if err := c.checkPauses(); err != nil {
		return "pause", err
	}
	if err := c.checkDeletions(); err != nil {
		return "deletion", err
	}
	if err := c.checkQuits(); err != nil {
		return "quit", err
	}
	if err := c.checkWaits(); err != nil {
		return "waiting", err
	}
	if err := c.checkCaches(); err != nil {
		return "tracking", err
	}
	return "messages", c.checkMessages()
}
