package simcommand

import "testing"

func TestInvocationOf(t *testing.T) {
	for _, test := range []struct{ typed, executable, want string }{
		{"cache/go-build12/b001/exe/embersim", "cache/go-build12/b001/exe/embersim", "go run ./cmd/embersim"},
		{"embersim", "go/bin/embersim", "embersim"},
		{"embersim", "cache/b4/b412f9820cfe1f6a0fae4d23139505418c3719ece7441d35601b25956d55214d-d/embersim", "go run ./cmd/embersim"},
		{"./embersim", "src/embersim", "./embersim"},
		{"bin/ann's tools/embersim", "bin/ann's tools/embersim", `'bin/ann'"'"'s tools/embersim'`},
	} {
		if got := invocationOf(test.typed, func() (string, error) { return test.executable, nil }, "./cmd/embersim"); got != test.want {
			t.Errorf("%s: got %s, want %s", test.typed, got, test.want)
		}
	}
}
