package engine

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/topology"
)

// The member that forms a cluster commits Options.Replicas and Options.Durable together with the slots.
// policy.go changes them later. A member that cannot work in its cluster gets no view, so it never calls
// its service.

func (o *Options) checkReplicas() error {
	if o.Replicas < 0 || o.Replicas > maxReplicas {
		return fmt.Errorf("member: Replicas %d is not between 1 and %d", o.Replicas, maxReplicas)
	}
	return nil
}

// disagreement returns an error if the member is in a cluster with other options.
func (p *Process) disagreement() error {
	state := p.node.State()
	if !isFormed(state) {
		return nil
	}
	if level := state.Format(); p.replicas > 0 && level < topology.Format8 {
		return fmt.Errorf("cluster %v has the format level %d, because a release before 0.5.0 has formed it, and replication needs 8: "+
			"form a new cluster", state.Cluster, level)
	}
	switch isReplicated := replicasOf(state) > 0; {
	case isReplicated && p.placer == nil:
		return fmt.Errorf("cluster %v replicates its state, so its members need package replicated", state.Cluster)
	case !isReplicated && p.placer != nil:
		return fmt.Errorf("cluster %v does not replicate its state, so its members need package member", state.Cluster)
	case isDurable(state) && !p.isDurable:
		return errStaysDurable
	}
	return nil
}

// stopOnDisagreement stops a member that has a disagreement. One that has only just joined leaves
// first, so that the cluster does not wait for it.
func (p *Process) stopOnDisagreement() {
	if p.view != nil && p.view.state == p.node.State() {
		return
	}
	err := p.disagreement()
	switch {
	case err == nil:
	case p.last.id == p.node.State().Cluster:
		p.fatal = err
	case p.node.Ready() && p.node.MayReset() == nil:
		p.node.Reset(false, func(error) { p.fatal = err })
	}
}

var errStaysDurable = errors.New("the cluster is durable, which cannot be turned off, so no member may set Volatile")

// errNotDurable is compared by its text at the member that is refused, so the text must not change.
var errNotDurable = errors.New("the cluster has Options.Durable, so each member needs that option, and release 0.8.0 or later")

// onJoinRefused stops a starting member that would otherwise keep asking in vain.
func (p *Process) onJoinRefused(reason error) {
	if p.view == nil && reason.Error() == errNotDurable.Error() {
		p.fatal = errStaysDurable
	}
}

// refusesJoin implements membership.Options.RefusesJoin. A member without Options.Durable would
// acknowledge writes without a data log.
func (p *Process) refusesJoin(joining topology.Node) error {
	state := p.node.State()
	if isVolatile := isFormed(state) && !isDurable(state); isVolatile || !p.isDurable || entryOf(&joining).isDurable {
		return nil
	}
	if p.placer.refused != joining.ID { // it keeps asking
		p.placer.refused = joining.ID
		p.logger.Error("another member cannot join", "address", addressOf(&joining), "cause", errNotDurable)
	}
	return errNotDurable
}
