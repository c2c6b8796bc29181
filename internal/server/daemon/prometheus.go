package daemon

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/server"
)

// newMetricsHandler serves the metrics of the node, the process and the Go runtime.
func newMetricsHandler(node inspector) http.Handler {
	registry := prometheus.NewRegistry()
	//nolint:staticcheck // package collectors only forwards to these, and links database/sql
	registry.MustRegister(nodeCollector{node}, prometheus.NewGoCollector(), prometheus.NewProcessCollector(prometheus.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

// nodeCollector turns a snapshot of the node into metrics at each scrape.
type nodeCollector struct{ node inspector }

// Describe describes nothing, because the set of metrics depends on the node's role.
func (nodeCollector) Describe(chan<- *prometheus.Desc) {}

// Collect fails the scrape if the event loop does not answer, so that Prometheus sets up to 0.
func (c nodeCollector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), loopTimeout)
	defer cancel()
	s, err := c.node.Snapshot(ctx)
	if errors.Is(err, server.ErrNotRunning) {
		s = &server.Snapshot{Info: map[string]string{"ember_ready": "0"}}
	} else if err != nil {
		out <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
		return
	}
	for _, m := range infoMetrics {
		if value, ok := m.parse(s.Info[m.field]); ok {
			sink(out).add(m.name, m.help, value)
		}
	}
	if err == nil {
		sink(out).addState(s)
		sink(out).addCommands(&s.Statistics)
		sink(out).addWaits(s.Info)
	}
}

// parse converts an INFO value. It reports false if the node does not have the field.
func (m *infoMetric) parse(text string) (float64, bool) {
	if m.is != "" {
		return oneIf(text == m.is), text != ""
	}
	value, err := strconv.ParseFloat(text, 64)
	return value, err == nil
}

func oneIf(set bool) float64 {
	if set {
		return 1
	}
	return 0
}

// sink takes the metrics of one scrape.
type sink chan<- prometheus.Metric

// add adds a counter if the name ends in _total, and otherwise a gauge. labels holds alternating
// names and values.
func (out sink) add(name, help string, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	var names, values []string
	for i := 0; i < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, validLabel(labels[i+1]))
	}
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("ember_"+name, help, names, nil), kind, value, values...)
}

// maxLabel limits the length of a label value, in bytes.
const maxLabel = 128

// validLabel makes any text a label value. The library escapes it, but rejects invalid UTF-8.
func validLabel(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxLabel)], "?")
}

func (out sink) addState(s *server.Snapshot) {
	out.add("node_info", "Always 1. The labels identify the node.", 1,
		"node", s.Self.ID.String(), "shard", s.Self.Shard.String(), "zone", s.Self.Zone, "version", s.Info["ember_version"])
	out.add("primary", "1 if the node is the primary of its shard.", oneIf(s.Primary))
	out.add("shard_slots", "Slots of the node's shard.", float64(s.Slots))
	out.add("shard_replicas", "Replicas of the node's shard, in sync or not.", float64(s.Replicas))
	out.add("cluster_failed_nodes", "Members that the node considers failed.", float64(s.FailedNodes))
	out.add("cluster_failed_voters", "Voters that the node considers failed.", float64(s.FailedVoters))
	out.add("cluster_migrations", "Running atomic slot migrations.", float64(s.Migrations))
	out.add("cluster_open_slots", "Slots in key-by-key migration.", float64(s.OpenSlots))
	out.add("keys", "Keys on the node.", float64(s.Keys))
	out.add("expiring_keys", "Keys with a TTL.", float64(s.ExpiringKeys))
	out.add("memory_used_bytes", "Memory that counts toward maxmemory.", float64(s.Memory))
	out.add("memory_max_bytes", "The limit from maxmemory or from the container, or 0 if there is none.", float64(s.MaxMemory))
}

func (out sink) addCommands(s *command.Summary) {
	var spent time.Duration
	for _, c := range s.Commands {
		out.add("commands_total", "Commands executed.", float64(c.Calls), "command", c.Name)
		out.add("commands_failed_total", "Commands that were executed and replied with an error.", float64(c.Failed), "command", c.Name)
		out.add("commands_rejected_total", "Commands that were refused or redirected.", float64(c.Rejected), "command", c.Name)
		out.add("commands_seconds_total", "Time spent executing commands.", c.Spent.Seconds(), "command", c.Name)
		spent += c.Spent
	}
	// Two codes may have the same label value, and a duplicate would fail the scrape.
	replies := map[string]uint64{}
	for code, count := range s.Errors {
		replies[validLabel(code)] += count
	}
	for code, count := range replies {
		out.add("error_replies_total", "Error replies, by their first word.", float64(count), "code", code)
	}
	buckets := map[float64]uint64{}
	for bound, count := range s.AtMost {
		if bound < time.Minute {
			buckets[bound.Seconds()] = count
		}
	}
	duration := prometheus.NewDesc("ember_command_duration_seconds", "Execution time of commands, without the wait for the disk and the replicas.", nil, nil)
	out <- prometheus.MustNewConstHistogram(duration, s.Timed, spent.Seconds(), buckets)
}
