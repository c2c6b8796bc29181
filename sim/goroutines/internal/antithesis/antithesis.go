// Package antithesis reads the assertions of the Antithesis SDK.
//
// The SDK writes each assertion as JSON to the file that a variable names, when it first holds and
// when it first fails. The kernel sees that write, so the file can be /dev/null.
package antithesis

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
)

const (
	// Module is the path of the SDK.
	Module = "github.com/antithesishq/antithesis-sdk-go"
	// OutputVariable names the file to which the SDK writes.
	OutputVariable = "ANTITHESIS_SDK_LOCAL_OUTPUT"
	// NamePrefix begins each result of [Assertion.Name].
	NamePrefix = "assertion "
)

// WithOutput returns an environment in which the SDK writes its assertions. It keeps a file that the
// user has chosen.
func WithOutput(environment []string) []string {
	if slices.ContainsFunc(environment, func(v string) bool { return strings.HasPrefix(v, OutputVariable+"=") }) {
		return environment
	}
	return append(slices.Clip(environment), OutputVariable+"="+os.DevNull)
}

// An Assertion is one outcome of a call of the SDK's package assert.
type Assertion struct {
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

// Parse returns the assertion in a line of the SDK, and reports whether the program has executed it.
func Parse(line []byte) (a *Assertion, isExecuted bool) {
	var written struct {
		Assertion Assertion `json:"antithesis_assert"`
	}
	err := json.Unmarshal(line, &written)
	a = &written.Assertion
	// The SDK's complaint about a build without cgo has no location.
	return a, err == nil && a.Hit && a.Location.File != ""
}

// IsViolated reports whether a is a false Always, or an Unreachable.
func (a *Assertion) IsViolated() bool { return !a.Condition && a.Type != "sometimes" }

// IsReached reports whether a is a true Sometimes, or a Reachable.
func (a *Assertion) IsReached() bool { return a.Condition && a.Type != "always" }

// Name returns the name of the violation, which is one line.
func (a *Assertion) Name() string { return NamePrefix + strings.Join(strings.Fields(a.Message), " ") }

// Describe describes the violation. The text continues a sentence that begins with the program's name.
func (a *Assertion) Describe() string {
	text := fmt.Sprintf("fails the assertion %q at %s:%d", a.Message, a.Location.File, a.Location.Line)
	if details := string(a.Details); details != "" && details != "null" {
		text += fmt.Sprintf(", with the details %.500s", details)
	}
	return text
}
