package spelling

import "testing"

func TestNearest(t *testing.T) {
	names := []string{"port", "maxmemory", "maxmemory-policy", "timeout"}
	for word, want := range map[string]string{
		"prot": "port", "maxmemori": "maxmemory", "max-memory-policy": "maxmemory-policy", "tiemout": "timeout",
		"x": "", "zzzz": "",
	} {
		if got := nearest(word, names); got != want {
			t.Errorf("nearest(%q) = %q, want %q", word, got, want)
		}
	}
}
