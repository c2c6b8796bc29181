package detection

import (
	"time"

	"github.com/ember-cluster/ember/core/gossip"
)

const (
	// publishedMembers is the group size of the published figures.
	publishedMembers = 128
	// publishedRuns is the number of Interval runs in each published total: 9 counts of anomalous
	// members, 6 durations, 8 gaps and 10 repetitions.
	publishedRuns = 9 * 6 * 8 * 10
)

// published holds the figures for one variant in Dadgar, Phillips and Currey, "Lifeguard: Local
// Health Awareness for More Accurate Failure Detection", arXiv 1707.00788v2, for α = 5 and β = 6.
type published struct {
	// Totals of the Interval experiment: FP Events and FP- Events (Table IV), messages and bytes
	// sent.
	falsePositives, atHealthy int64
	messages, mebibytes       int64
	// Latencies of the Threshold experiment: median, 99th and 99.9th percentile.
	first, full []time.Duration
}

// publishedFigures has the paper's measurements of each variant. The paper gives the bytes sent in
// hundredths of a GiB.
var publishedFigures = [...]published{
	gossip.SWIM: {339002, 1326, 435_330_000, 149_15 * 1024 / 100,
		milliseconds(12440, 16960, 19400), milliseconds(12900, 16930, 20170)},
	gossip.LHAProbe: {229574, 436, 428_620_000, 134_28 * 1024 / 100,
		milliseconds(12420, 17750, 20100), milliseconds(12900, 17980, 20560)},
	gossip.LHASuspicion: {10174, 89, 484_550_000, 158_87 * 1024 / 100,
		milliseconds(12420, 17470, 25410), milliseconds(12890, 17330, 23800)},
	gossip.Buddy: {318935, 591, 435_620_000, 147_67 * 1024 / 100,
		milliseconds(12450, 17120, 19160), milliseconds(12920, 17180, 19810)},
	gossip.Lifeguard: {5193, 25, 481_420_000, 146_13 * 1024 / 100,
		milliseconds(12450, 17900, 21200), milliseconds(12910, 18050, 21680)},
}
