package scenarios

import "testing"

// BenchmarkLoads runs the workloads of `embersim bench`, for profiling:
//
//	go test ./sim/scenarios -run - -cpu 1 -bench 'Loads/swarm' -benchtime 12x -cpuprofile swarm.prof
func BenchmarkLoads(b *testing.B) {
	for _, load := range Benchmarks() {
		b.Run(load.Name, func(b *testing.B) {
			b.ReportAllocs()
			var events uint64
			for range b.N {
				e, _, err := load.Run(false)
				if err != nil {
					b.Fatal(err)
				}
				events += e
			}
			b.ReportMetric(float64(events)/b.Elapsed().Seconds(), "events/s")
		})
	}
}
