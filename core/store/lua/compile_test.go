package lua

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// library returns a chunk that defines some functions, and returns the sum of their results.
func library(functions int) string {
	var source strings.Builder
	source.WriteString("local all = {}\n")
	for i := range functions {
		fmt.Fprintf(&source, `all[#all + 1] = function(keys, args)
	local value = string.format('%%d', keys[1])
	if value then return tonumber(value) + %d end
	return 0
end
`, i)
	}
	source.WriteString("local sum = 0 for _, f in ipairs(all) do sum = sum + f({1}) end return sum")
	return source.String()
}

func TestChunksOutliveTheMemoryOfTheCompiler(t *testing.T) {
	m := New()
	sizes := []int{1, 300, 2, 40, 3}
	var chunks []*Chunk
	for _, functions := range sizes {
		chunk, err := m.Compile("test", library(functions))
		if err != nil {
			t.Fatal(err)
		}
		chunks = append(chunks, chunk)
		if _, err := m.Compile("test", library(functions)+" )"); err == nil {
			t.Fatal("a syntax error is accepted")
		}
	}
	for i, functions := range sizes {
		m.Start(m.Load(chunks[i]))
		m.Run(1 << 30)
		results, failure := m.Results()
		if failure != nil {
			t.Fatalf("%d functions: %v", functions, failure.Value)
		}
		if got, want := results[0], Int(functions*(functions+1)/2); got != want {
			t.Errorf("%d functions: the sum is %v, want %v", functions, got, want)
		}
		m.Stop()
	}
}

// The memory limit counts only the length of a string, so it must not keep more alive.
func TestStringOfALoadedChunkDoesNotKeepItsSource(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, chunk := range []string{"return 'x'", "return (function() return 'x' end)()", "return (next({x = 1}))"} {
		m := New()
		before := heap()
		source := fmt.Sprintf(`local padding = (' '):rep(2^18)
			kept = {}
			for i = 1, 64 do kept[i] = loadstring(%q .. padding)() end
			return kept[64]`, chunk)
		if got := run(t, m, source, 1<<30); got != "x" {
			t.Fatalf("%s: %s", chunk, got)
		}
		if grown := heap() - before; grown > 4<<20 {
			t.Errorf("%s: 64 results keep %d bytes alive", chunk, grown)
		}
		runtime.KeepAlive(m)
	}
}

func TestCompilingAllocatesLittleForEachFunction(t *testing.T) {
	const maxAllocations = 30
	for _, functions := range []int{20, 2000} {
		var compiler Compiler
		source := library(functions)
		allocations := testing.AllocsPerRun(2, func() {
			if _, err := compiler.Compile("test", source); err != nil {
				t.Fatal(err)
			}
		})
		if each := int(allocations) / functions; each > maxAllocations {
			t.Errorf("%d functions take %d allocations each, want at most %d", functions, each, maxAllocations)
		}
	}
}

// BenchmarkCompile compiles a short script, and a library of twenty functions.
func BenchmarkCompile(b *testing.B) {
	for _, c := range []struct{ name, source string }{{"script", "return redis.call('GET', KEYS[1])"}, {"library", library(20)}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			var compiler Compiler
			for b.Loop() {
				if _, err := compiler.Compile(c.name, c.source); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
