package main

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkSeeds reports the seeds that TestOrders sweeps in a second of CPU time. That counts all
// processes: the workers, the instances of the service, and PostgreSQL.
func BenchmarkSeeds(b *testing.B) {
	cpuTime := func(last int) time.Duration {
		sweep := runOrders(b, fmt.Sprint("SIM_SEEDS=1..", last))
		if output, err := sweep.CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, output)
		}
		// A process's times include those of the children that it has waited for.
		return sweep.ProcessState.UserTime() + sweep.ProcessState.SystemTime()
	}
	const measured = 50
	cpuTime(1) // builds the service and the database
	var total time.Duration
	for b.Loop() {
		total += cpuTime(1+measured) - cpuTime(1) // each sweep begins with a check of determinism
	}
	b.ReportMetric(float64(b.N*measured)/total.Seconds(), "seeds/cpu-s")
}
