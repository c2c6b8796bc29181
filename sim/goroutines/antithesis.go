package goroutines

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// The Antithesis SDK writes each assertion as JSON to the file that a variable names, when it first
// holds and when it first fails. The kernel sees that write, so the file can be /dev/null.
const (
	antithesisModule   = "github.com/antithesishq/antithesis-sdk-go"
	antithesisVariable = "ANTITHESIS_SDK_LOCAL_OUTPUT"
)

// withAntithesisOutput returns an environment in which the SDK writes its assertions. It keeps a
// file that the user has chosen.
func withAntithesisOutput(environment []string) []string {
	if slices.ContainsFunc(environment, func(v string) bool { return strings.HasPrefix(v, antithesisVariable+"=") }) {
		return environment
	}
	return append(slices.Clip(environment), antithesisVariable+"="+os.DevNull)
}

// usesAntithesis reports whether a program with a process of its own has the SDK. Other programs do
// not get its variable.
func usesAntithesis(program *kernel.Program) bool {
	if program.Main != nil {
		// A test binary does not list its modules, but here the SDK has already opened its file.
		return len(kernel.NullDescriptors()) > 0
	}
	info, err := buildinfo.ReadFile(program.Executable)
	return err == nil && slices.ContainsFunc(info.Deps, func(m *debug.Module) bool { return m.Path == antithesisModule })
}

// An assertion is one outcome of a call of the SDK's package assert.
type assertion struct {
	// Type is "always", "sometimes" or "reachability".
	Type    string `json:"assert_type"`
	Message string
	// Hit is false if the SDK only announces that the program has the assertion.
	Hit bool
	// Condition is true for Reachable, and false for Unreachable.
	Condition bool
	Details   json.RawMessage
	Location  struct {
		File string
		Line int `json:"begin_line"`
	}
}

// recordAssertion fails the run for a false Always or an Unreachable, and counts a true Sometimes or
// a Reachable as a mark.
func (r *run) recordAssertion(h *sim.Host, line []byte) {
	var written struct {
		Assertion assertion `json:"antithesis_assert"`
	}
	if json.Unmarshal(line, &written) != nil || r.test.isStandIn(h.Name()) {
		return
	}
	a := &written.Assertion
	// The SDK's complaint about a build without cgo has no location.
	if !a.Hit || a.Location.File == "" {
		return
	}
	switch {
	case a.Condition && a.Type != "always":
		h.Mark(a.Message)
	case !a.Condition && a.Type != "sometimes":
		r.recordFalseAssertion(h, a)
	}
}

func (r *run) recordFalseAssertion(h *sim.Host, a *assertion) {
	name := troubleAssertion + strings.Join(strings.Fields(a.Message), " ")
	text := fmt.Sprintf("fails the assertion %q at %s:%d", a.Message, a.Location.File, a.Location.Line)
	if details := string(a.Details); details != "" && details != "null" {
		text += fmt.Sprintf(", with the details %.500s", details)
	}
	r.note(h, noteAssertion, 0, text)
	r.recordTrouble(h, name, h.Name()+" "+text, false)
}
