// zzhunt MODE SECONDS OUTDIR SOURCE...: varies plans (seeds or files) and saves those that fail.
package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"sort"
"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/scenarios"
)

func main() {
	debug.SetGCPercent(800)
	mode, out := os.Args[1], os.Args[3]
	secs, _ := strconv.Atoi(os.Args[2])
	sc, _ := scenarios.Find("swarm")
	type src struct { name string; s sim.Script; spent time.Duration; fails int }
	var all []*src
	for _, a := range os.Args[4:] {
		var s sim.Script
		var err error
		if seed, e := strconv.ParseUint(a, 10, 64); e == nil {
			s, err = sc.Draw(scenarios.Options{Seed: seed})
		} else {
			b, _ := os.ReadFile(a)
			s, err = sim.ParseScript(string(b))
		}
		if err != nil { fmt.Println(a, err); continue }
		for i := range s.Settings { s.Settings[i].Values = slices.DeleteFunc(s.Settings[i].Values, func(v sim.Value) bool { return v.Key == "settle" && strings.HasSuffix(a, ".sim") }) }
		all = append(all, &src{name: strings.TrimSuffix(filepath.Base(a), ".sim"), s: s, spent: time.Duration(rand.IntN(1000))})
	}
	runs, fails := 0, 0
	for end := time.Now().Add(time.Duration(secs) * time.Second); time.Now().Before(end); {
		sort.Slice(all, func(i, j int) bool { return all[i].spent < all[j].spent })
		p := all[0]
		s := p.s.Clone()
		s.Seed = rand.Uint64N(1 << 40)
		if mode == "jitter" {
			sd := float64(time.Millisecond) * float64(int(1)<<rand.IntN(9))
			j := func(t time.Duration) time.Duration { return max(0, t+time.Duration(rand.NormFloat64()*sd)).Round(time.Microsecond) }
			for i := range s.Plan.Faults { if rand.IntN(2) == 0 { s.Plan.Faults[i].At = j(s.Plan.Faults[i].At) } }
			shift := map[string]time.Duration{}
			for i := range s.Plan.Inputs {
				in := &s.Plan.Inputs[i]
				if _, ok := shift[in.Host]; !ok { shift[in.Host] = j(time.Hour) - time.Hour }
				in.At = max(0, in.At+shift[in.Host])
			}
			sort.SliceStable(s.Plan.Faults, func(i, j int) bool { return s.Plan.Faults[i].At < s.Plan.Faults[j].At })
			sort.SliceStable(s.Plan.Inputs, func(i, j int) bool { return s.Plan.Inputs[i].At < s.Plan.Inputs[j].At })
		}
		t := time.Now()
		o, err := scenarios.Replay(s, cluster.Watch{})
		p.spent += time.Since(t)
		runs++
		if err != nil { p.spent += time.Second; continue }
		if o.Verdict != sim.OK {
			fails++
			p.spent += time.Hour
			f := fmt.Sprintf("%s/%s-%d.sim", out, p.name, s.Seed%10000)
			os.WriteFile(f, []byte(s.String()), 0o644)
			fmt.Printf("%s %v %s: %.260s\n", f, o.Verdict, o.Check, o.Detail)
		}
	}
	fmt.Println("runs", runs, "fails", fails)
}
