package membership

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/topology"
)

// This file keeps the nodes of cluster mode and those of standalone mode apart. A node's mode never
// changes: it is that of its first configuration, and the node joins only clusters of that mode.

const errJoinsWithKeys errorreply.Error = "ERR The joining node has keys, which it would lose as a replica: empty it first"

// checkMode returns an error if the mode in the options is not that of the recovered configuration.
// A node that is alone may have more databases, which it commits together with its boot number.
func checkMode(last *Record, databases int) error {
	state := last.State
	if _, raises := state.RaiseDatabases(databases); raises && last.attempt == nil {
		return nil
	}
	switch own := state.Databases(); own {
	case databases:
		return nil
	case 0:
		return errors.New("the node was created in cluster mode, which cannot change: " +
			"remove the setting standalone, or use an empty directory")
	default:
		return fmt.Errorf("the node was created in %s, which cannot change: set standalone yes and databases %d, "+
			"or use an empty directory. Only a node that is alone can get more databases",
			topology.DescribeMode(own), own)
	}
}

// otherMode returns the error for two nodes that differ in their mode, or nil if they do not.
func otherMode(one, other int) error {
	if one == other {
		return nil
	}
	return errorreply.Error(fmt.Sprintf("ERR A node in %s cannot join one in %s",
		topology.DescribeMode(one), topology.DescribeMode(other)))
}

// refuseJoin returns why a join does not fit the mode of the host's cluster, or nil. The host need
// not be the node that the joining one has met, because it may have taken over the address.
func refuseJoin(state *topology.State, join *topology.Join) error {
	if err := otherMode(join.Token.Databases(), state.Databases()); err != nil {
		return err
	}
	if state.Databases() > 0 && state.AssignedSlots() > 0 && !join.WithKeys.Empty() {
		return errJoinsWithKeys
	}
	return nil
}
