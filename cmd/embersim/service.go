package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/search"
)

// describeService returns the report's line about the requests.
func describeService(s *cluster.Service) string {
	if s.Requests == 0 {
		return "no requests"
	}
	requests := float64(s.Requests)
	shares := fmt.Sprintf("%.1f%% failed, %.2f redirects per request", 100*float64(s.Failed)/requests, float64(s.Redirects)/requests)
	if s.MaxLatency == 0 { // none was answered
		return shares
	}
	return fmt.Sprintf("latency %s median, %s p99, %s max; %s",
		simcommand.Brief(s.MedianLatency), simcommand.Brief(s.P99Latency), simcommand.Brief(s.MaxLatency), shares)
}

// describeOutages returns the report's line about the outages.
func describeOutages(s *cluster.Service) string {
	switch len(s.Outages) {
	case 0:
		return "none"
	case 1:
		return "1: " + s.Outages[0].String()
	}
	longest := slices.IndexFunc(s.Outages, func(o cluster.Outage) bool { return o.Length == s.LongestOutage })
	return fmt.Sprintf("%d, up to %s in all for a shard; the longest: %v", len(s.Outages), simcommand.Brief(s.Downtime), s.Outages[longest])
}

// describeClientOutage returns the report's line about the longest outage of one client.
func describeClientOutage(s *cluster.Service) string {
	if s.ClientOutage == nil {
		return "none saw an outage"
	}
	return "at worst, " + s.ClientOutage.String()
}

// listOutages returns a line for each outage.
func listOutages(s *cluster.Service) (lines []simcommand.Count) {
	for _, outage := range s.Outages {
		lines = append(lines, simcommand.Count{Name: "outage", Text: outage.String()})
	}
	return lines
}

// listTransfers returns the report's lines about the data that a run models. Of many transfers it
// lists the longest.
func listTransfers(r *cluster.Result) (lines []simcommand.Count) {
	const mostListed = 6
	data := r.Cluster.Config.Data
	if data.Bytes == 0 {
		return nil
	}
	text := fmt.Sprintf("%d MB are not simulated, but take time: %s", data.Bytes>>20, search.Plural(len(r.Transfers), "transfer"))
	listed := slices.Clone(r.Transfers)
	if len(listed) > mostListed {
		slices.SortStableFunc(listed, func(a, b cluster.Transfer) int { return cmp.Compare(b.Length, a.Length) })
		listed = listed[:mostListed]
		text += ", of which these are the longest"
	}
	lines = append(lines, simcommand.Count{Name: "data", Text: text})
	for _, transfer := range listed {
		lines = append(lines, simcommand.Count{Name: "transfer", Text: transfer.String()})
	}
	return lines
}

// listIdleFaults returns the report's lines about the first faults that had no effect.
func listIdleFaults(r *cluster.Result) (lines []simcommand.Count) {
	const name, mostListed = "no effect", 6
	for i, sentence := range r.IdleFaults {
		if i == mostListed {
			return append(lines, simcommand.Count{Name: name, Text: fmt.Sprintf("and %d more", len(r.IdleFaults)-i)})
		}
		lines = append(lines, simcommand.Count{Name: name, Text: sentence})
	}
	return lines
}

// figures returns what a sweep compares of a run's service.
func figures(s *cluster.Service) search.Service {
	return search.Service{
		LongestOutage: s.LongestOutage, MedianLatency: s.MedianLatency, P99Latency: s.P99Latency,
		Requests: s.Requests, Failed: s.Failed, Redirects: s.Redirects, PrimaryChanges: s.PrimaryChanges,
	}
}
