package lua

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkCompile compiles a short script, and a library of twenty functions.
func BenchmarkCompile(b *testing.B) {
	var library strings.Builder
	for i := range 20 {
		fmt.Fprintf(&library, `redis.register_function('add%d', function(keys, args)
	local value = redis.call('GET', keys[1])
	if value then return tonumber(value) + %d end
	return 0
end)
`, i, i)
	}
	for _, c := range []struct{ name, source string }{{"script", "return redis.call('GET', KEYS[1])"}, {"library", library.String()}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := Compile(c.name, c.source); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
