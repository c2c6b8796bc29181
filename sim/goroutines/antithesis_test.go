//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

// sdkOutput is opened before any simulation, as by the SDK in a test binary. The other tests do
// without it, because it adds a variable to the environment of isolated hosts.
var sdkOutput = func() (f *os.File) {
	if os.Getenv("BANK") != "" {
		f, _ = os.OpenFile(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), os.O_WRONLY, 0)
	}
	return f
}()

func assertInTestBinary() {
	must(sdkOutput.WriteString(`{"antithesis_setup":{"status":"complete"}}` + "\n"))
	const assertion = `{"antithesis_assert":{"location":{"file":"a.go"},"assert_type":"always","message":"shared","hit":true}}`
	must(sdkOutput.WriteString(assertion + "\n"))
	time.Sleep(time.Hour)
}

// TestBank passes by itself. TestAssertionsOfAntithesis runs its variants.
func TestBank(t *testing.T) {
	test := goroutines.Test{
		Hosts:  []goroutines.Host{{Name: "bank", Package: "./testdata/asserts"}},
		Faults: noFaults, Duration: time.Second, Options: seeds(t, 1, "overdrawn", "reached"),
		Tolerate: []string{"assertion never negative", "assertion unreachable", "assertion shared"},
	}
	switch os.Getenv("BANK") {
	case "default":
		test.Tolerate = nil
	case "tolerant":
		test.Tolerate = test.Tolerate[:1]
	case "shared":
		test.Hosts = append(test.Hosts, goroutines.Host{Name: "shared", Main: assertInTestBinary},
			goroutines.Host{Name: "isolated", Main: assertInTestBinary, Isolated: true, Env: []string{"BANK=isolated"}})
	case "not yet":
		test.Options.Marks = []string{"not yet"}
	}
	goroutines.Run(t, test)
}

func TestAssertionsOfAntithesis(t *testing.T) {
	for variant, want := range map[string]string{
		"":         `Trouble: 1 × assertion never negative \(seed 1\), 1 × assertion unreachable \(seed 1\)\n--- PASS`,
		"default":  `violation: assertion never negative\n.*"never\\nnegative" at bank.go:7, with the details {"balance":-5}.*--- FAIL`,
		"tolerant": `violation: assertion unreachable\n.*--- FAIL`,
		"shared":   `, 2 × assertion shared \(seed 1\), .*--- PASS`,
		"not yet":  `not yet.*--- FAIL|--- FAIL.*not yet`,
	} {
		if _, output := rerun("TestBank", "BANK="+variant, "SIM_SHRINK_FOR=1ns"); !regexp.MustCompile("(?s)" + want).MatchString(output) {
			t.Errorf("%q: want a match of %s\n%s", variant, want, output)
		}
	}
}
