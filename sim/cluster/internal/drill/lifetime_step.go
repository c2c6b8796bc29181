package drill

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// LifetimeHost is the host whose inputs are the steps of a lifetime:
//
//	OUTAGE node kind time               a fault of that kind takes a node away
//	DOMAIN-OUTAGE node kind time        the same for all nodes in its failure domain
//	REPLACE node time [MOVE] [RENAME]   a node is destroyed, and an empty one starts
//	POLICY shards replicas voters       CLUSTER PLACEMENT
//	DRILL node name time                a drill (drill*.go) on a node and its shard
//	REPAIR                              a wait until the cluster has repaired itself
//	FORGET                              CLUSTER FORGET for the destroyed members
//
// The steps are independent, so shrinking may remove any of them.
const LifetimeHost = "lifetime"

// A lifetimeStep is a parsed input of LifetimeHost.
type lifetimeStep struct {
	verb, node, drill string
	fault             sim.FaultKind
	// length is how long an outage goes on after the other nodes serve, or how long a replacement
	// takes to start.
	length         time.Duration
	moves, renames bool
	policy         core.Policy
}

var outageKinds = []sim.FaultKind{sim.FaultCrash, sim.FaultKill, sim.FaultPartition}

func parseLifetimeStep(args []string) (s lifetimeStep, err error) {
	s.verb = args[0]
	switch {
	case (s.verb == "OUTAGE" || s.verb == "DOMAIN-OUTAGE") && len(args) == 4:
		i := slices.IndexFunc(outageKinds, func(kind sim.FaultKind) bool { return kind.String() == args[2] })
		if i < 0 {
			return s, fmt.Errorf("an outage is one of %v", outageKinds)
		}
		s.node = args[1]
		s.fault = outageKinds[i]
		s.length, err = parseLength(args[3])
	case s.verb == "REPLACE" && len(args) >= 3:
		s.node = args[1]
		s.moves = slices.Contains(args, "MOVE")
		s.renames = slices.Contains(args, "RENAME")
		if slices.ContainsFunc(args[3:], func(word string) bool { return word != "MOVE" && word != "RENAME" }) {
			return s, errors.New("REPLACE takes only the options MOVE and RENAME")
		}
		s.length, err = parseLength(args[2])
	case s.verb == "DRILL" && len(args) == 4:
		if drills[args[2]] == nil {
			return s, fmt.Errorf("a drill is one of %v", slices.Sorted(maps.Keys(drills)))
		}
		s.node = args[1]
		s.drill = args[2]
		s.length, err = parseLength(args[3])
	case s.verb == "POLICY" && len(args) == 4:
		for i, set := range s.policy.Settings() {
			err = errors.Join(err, s.policy.Set(set.Name, args[1+i]))
		}
	case (s.verb == "REPAIR" || s.verb == "FORGET") && len(args) == 1:
	default:
		err = errors.New("there is no such step of a lifetime")
	}
	return s, err
}

func parseLength(text string) (time.Duration, error) {
	length, err := time.ParseDuration(text)
	if err != nil || length <= 0 {
		return 0, fmt.Errorf("%q is not a positive duration", text)
	}
	return length, nil
}

// IsStep reports whether an input is a step of a lifetime.
func IsStep(in sim.Input) bool { return in.Host == LifetimeHost }

// ValidateStep returns an error if the input of a lifetime is malformed.
func ValidateStep(args []string) error {
	_, err := parseLifetimeStep(args)
	return err
}

// Policies returns the policies of a valid plan's POLICY steps.
func Policies(plan sim.Plan) (policies []core.Policy) {
	for _, in := range plan.Inputs {
		if IsStep(in) && in.Args[0] == "POLICY" {
			step, _ := parseLifetimeStep(in.Args)
			policies = append(policies, step.policy)
		}
	}
	return policies
}
