//go:build linux && (amd64 || arm64)

package gotest

import (
	"io"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// BenchmarkSeed compares the CPU time of one seed, with that of the kernel, to the CPU time of the same
// test in an ordinary test binary. Both include the start of the process.
func BenchmarkSeed(b *testing.B) {
	b.Chdir(sample)
	plain := filepath.Join(b.TempDir(), "plain")
	if output, err := exec.Command("go", "test", "-c", "-o", plain, "./loads").CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, output)
	}
	c := newCommand(b, io.Discard, io.Discard)
	c.options, _ = parseFlags([]string{"./loads"})
	c.scratch = b.TempDir()
	packages, err := c.listPackages()
	if err != nil {
		b.Fatal(err)
	}
	p := packages[0]
	if c.prepare(b.Context(), p); len(p.tests) == 0 {
		b.Fatal(p.buildError, p.listing)
	}
	for _, t := range p.tests {
		b.Run(t.name, func(b *testing.B) {
			t.whole.first = c.perform(p, t.whole.drawn(0))
			var seed uint64
			var simulatedCPU, plainCPU, plainTime time.Duration
			for b.Loop() {
				seed++
				r := c.perform(p, t.whole.drawn(seed))
				if r.verdict != sim.OK {
					b.Fatal(r.output, r.detail)
				}
				simulatedCPU += r.cpu

				b.StopTimer()
				test, began := exec.Command(plain, "-test.run=^"+t.name+"$"), time.Now()
				if err := test.Run(); err != nil {
					b.Fatal(err)
				}
				plainCPU += test.ProcessState.UserTime() + test.ProcessState.SystemTime()
				plainTime += time.Since(began)
				b.StartTimer()
			}
			perRun := func(total time.Duration) float64 { return total.Seconds() * 1000 / float64(seed) }
			b.ReportMetric(perRun(simulatedCPU), "seed-cpu-ms")
			b.ReportMetric(perRun(plainCPU), "plain-cpu-ms")
			b.ReportMetric(perRun(plainTime), "plain-wall-ms")
			b.ReportMetric(simulatedCPU.Seconds()/plainCPU.Seconds(), "cpu-ratio")
		})
	}
}
