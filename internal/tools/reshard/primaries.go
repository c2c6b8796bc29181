package reshard

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/planner"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// spreader is `embernode rebalance --primaries`. It does once what cluster-spread-primaries does,
// but with CLUSTER FAILOVER, so the nodes may be of any release.
type spreader struct {
	*remote.Connections
	// primaries counts the primaries with slots in each domain that has a member of their shards.
	primaries  map[topology.Domain]int
	candidates []planner.Handover
	// addresses are those of the candidates' nodes.
	addresses map[topology.NodeID]string
}

// surveyTimeout is how long a node has to describe itself before it counts as down.
const surveyTimeout = 5 * time.Second

// spreadPrimaries returns once no handover would spread the primaries further.
func (c *RebalanceCommand) spreadPrimaries(out io.Writer) error {
	if len(c.Weights) > 0 {
		return errors.New("--primaries moves no slots, so --weight has no effect")
	}
	if findMetric(c.By) != nil {
		return errors.New("--primaries moves no slots, so --by has no effect")
	}
	s := spreader{
		Connections: remote.NewConnections(&c.Dialer), primaries: map[topology.Domain]int{}, addresses: map[topology.NodeID]string{},
	}
	defer s.Close()
	if err := s.read(); err != nil {
		return err
	}
	fmt.Fprintf(out, "Primaries now: %s.\n", s.counts())
	if planner.SpreadPrimaries(s.primaries, s.candidates) == nil {
		fmt.Fprintln(out, "No handover would spread them further.")
		return nil
	}
	var failures []error
	for {
		round := planner.SpreadPrimaries(s.primaries, s.candidates)
		if round == nil {
			break
		}
		h := round[0]
		s.candidates = slices.DeleteFunc(s.candidates, func(other planner.Handover) bool { return other.Primary == h.Primary })
		if !c.DryRun {
			if _, err := s.Call(s.addresses[h.Successor], "CLUSTER", "FAILOVER"); err != nil {
				failures = append(failures, err)
				continue
			}
		}
		fmt.Fprintf(out, "%s (%v) takes over from %s (%v).\n", s.addresses[h.Successor], h.To, s.addresses[h.Primary], h.From)
		s.primaries[h.From]--
		s.primaries[h.To]++
	}
	if len(failures) > 0 {
		return fmt.Errorf("not every handover has succeeded; run the command again to resume:\n%w", errors.Join(failures...))
	}
	fmt.Fprintf(out, "Primaries after: %s.\n", s.counts())
	return nil
}

// read counts the primaries, and finds the replicas that could take over.
func (s *spreader) read() error {
	cluster, err := survey.Take(s.Known, func(address string) *survey.Answer { return survey.Ask(s.Dialer, address, surveyTimeout) })
	if err != nil {
		return err
	}
	busy := cluster.Source.Field("cluster_placement_draining")
	for _, n := range cluster.Nodes {
		for _, export := range n.Exports { // a handover would restart the migration
			busy += "," + n.ID + "," + export.Target
		}
	}
	usable := func(n *survey.Node) bool { return n.Answers() && !n.Failed && !strings.Contains(busy, n.ID) }
	for _, shard := range cluster.Shards {
		primary := shard[0]
		if primary.Slots.Empty() {
			continue
		}
		s.primaries[domainOf(primary)]++
		for _, replica := range shard[1:] {
			s.primaries[domainOf(replica)] += 0
			if !usable(primary) || !usable(replica) || replica.Field("master_link_status") != "up" {
				continue
			}
			if err := s.consider(primary, replica); err != nil {
				return err
			}
		}
	}
	return nil
}

// consider makes a replica a candidate, unless its priority is worse than its primary's.
func (s *spreader) consider(primary, replica *survey.Node) error {
	primaryDelay, primaryTakesOver, err := s.takeover(primary)
	if err != nil {
		return err
	}
	delay, takesOver, err := s.takeover(replica)
	if err != nil || !takesOver || (primaryTakesOver && delay > primaryDelay) {
		return err
	}
	h := planner.Handover{From: domainOf(primary), To: domainOf(replica)}
	if h.Primary, err = wire.ParseNodeID(primary.ID); err != nil {
		return err
	}
	if h.Successor, err = wire.ParseNodeID(replica.ID); err != nil {
		return err
	}
	s.addresses[h.Primary] = primary.Address
	s.addresses[h.Successor] = replica.Address
	s.candidates = append(s.candidates, h)
	return nil
}

// takeover returns the result of settings.ReplicationSettings.Takeover on a node.
func (s *spreader) takeover(n *survey.Node) (delay int, automatic bool, err error) {
	reply, err := s.Call(n.Address, "CONFIG", "GET", "replica-priority", "cluster-replica-no-failover")
	if err != nil {
		return 0, false, err
	}
	own := settings.ReplicationSettings{NoFailover: remote.FieldOf(&reply, "cluster-replica-no-failover") == "yes"}
	if own.ReplicaPriority, err = strconv.ParseInt(remote.FieldOf(&reply, "replica-priority"), 10, 64); err != nil {
		return 0, false, fmt.Errorf("%s does not report its replica-priority", n)
	}
	delay, automatic = own.Takeover()
	return delay, automatic, nil
}

func domainOf(n *survey.Node) topology.Domain {
	return (&topology.Node{Zone: n.Zone, Host: n.Host}).Domain()
}

// counts returns words such as "2 in zone a, 0 in zone b".
func (s *spreader) counts() string {
	var words []string
	byName := func(a, b topology.Domain) int { return strings.Compare(a.String(), b.String()) }
	for _, domain := range slices.SortedFunc(maps.Keys(s.primaries), byName) {
		words = append(words, fmt.Sprintf("%d in %v", s.primaries[domain], domain))
	}
	return cmp.Or(strings.Join(words, ", "), "none")
}
