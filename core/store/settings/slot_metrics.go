package settings

import (
	"slices"
	"strings"
)

// SlotMetrics selects the metrics of CLUSTER SLOT-STATS other than the number of keys.
type SlotMetrics struct{ CPU, Network, Memory bool }

var slotMetrics = parsed("yes|no|cpu|net|mem ...", func(s *Settings) *SlotMetrics { return &s.SlotMetrics },
	formatSlotMetrics, parseSlotMetrics)

func parseSlotMetrics(value string) (SlotMetrics, error) {
	value, err := someWords("no", "yes", "cpu", "net", "mem")(value)
	words := strings.Fields(value)
	selects := func(word string) bool { return slices.Contains(words, word) || slices.Contains(words, "yes") }
	return SlotMetrics{CPU: selects("cpu"), Network: selects("net"), Memory: selects("mem")}, err
}

func formatSlotMetrics(m SlotMetrics) string {
	if m.CPU == m.Network && m.Network == m.Memory {
		return formatBool(m.CPU)
	}
	var words []string
	if m.CPU {
		words = append(words, "cpu")
	}
	if m.Network {
		words = append(words, "net")
	}
	if m.Memory {
		words = append(words, "mem")
	}
	return strings.Join(words, " ")
}
