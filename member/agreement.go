package member

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/topology"
)

// The member that forms a cluster commits Options.Replicas and Options.Durable together with the slots,
// and they never change. A member that disagrees gets no view, so it never calls its service.

// checkReplicas returns an error if the options do not go with Replicas.
func (o *Options) checkReplicas() error {
	isGateway := o.Weight != nil && *o.Weight == 0
	switch s := o.State; {
	case o.Replicas < 0 || o.Replicas > maxReplicas:
		return fmt.Errorf("member: Replicas %d is not between 0 and %d", o.Replicas, maxReplicas)
	case o.Replicas == 0 && s != nil && s.Apply != nil:
		return errors.New("member: State.Apply needs Replicas")
	case o.Replicas == 0 && o.Durable:
		return errors.New("member: Durable needs Replicas")
	case o.Replicas == 0:
	case s == nil && !isGateway, s != nil && s.Apply == nil:
		return errors.New("member: Replicas needs State with Apply")
	case s != nil && s.Sync != nil:
		return errors.New("member: with Replicas the state is in memory, so State.Sync must be nil")
	case o.Lease != 0:
		return errors.New("member: with Replicas, Read has a lease of its own, so Lease must be 0")
	case o.Weight != nil && *o.Weight > 1:
		return errors.New("member: with Replicas the shards have equal shares, so Weight must be 0 or 1")
	}
	return nil
}

func (p *Process) replicas() int {
	if p.placer == nil {
		return 0
	}
	return p.placer.replicas
}

func (p *Process) isDurable() bool { return p.placer != nil && p.placer.isDurable }

// disagreement returns an error if the member is in a cluster with other options.
func (p *Process) disagreement() error {
	state := p.node.State()
	if !isFormed(state) {
		return nil
	}
	if replicas := max(state.Policy().Members-1, 0); replicas != p.replicas() {
		return fmt.Errorf("Replicas is %d here, but %d in cluster %v, which cannot change it", p.replicas(), replicas, state.Cluster)
	}
	if _, isDurable := state.Setting(durableSetting); isDurable != p.isDurable() {
		return fmt.Errorf("Durable is %t here, but %t in cluster %v, which cannot change it", p.isDurable(), isDurable, state.Cluster)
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

// errNotDurable is compared by its text at the member that is refused, so the text must not change.
var errNotDurable = errors.New("the cluster has Options.Durable, so each member needs that option, and release 0.8.0 or later")

// onJoinRefused stops a starting member that would otherwise keep asking in vain.
func (p *Process) onJoinRefused(reason error) {
	if p.view == nil && reason.Error() == errNotDurable.Error() {
		p.fatal = errNotDurable
	}
}

// refusesJoin implements membership.Options.RefusesJoin. A member without Options.Durable would
// acknowledge writes without a data log.
func (p *Process) refusesJoin(joining topology.Node) error {
	if !p.isDurable() || joining.TLSPort&durableFlag != 0 {
		return nil
	}
	if p.placer.refused != joining.ID { // it keeps asking
		p.placer.refused = joining.ID
		p.logger.Error("another member cannot join", "address", addressOf(&joining), "cause", errNotDurable)
	}
	return errNotDurable
}
