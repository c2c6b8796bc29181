package asserts

import (
	"fmt"
	"os"
	"testing"
)

var output, _ = os.OpenFile(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), os.O_WRONLY, 0)

// assert writes what the Antithesis SDK does.
func assert(kind, message string, condition bool) {
	const format = `{"antithesis_assert":{"location":{"file":"bank.go","begin_line":7},` +
		`"assert_type":%q,"message":%q,"hit":true,"condition":%t}}` + "\n"
	fmt.Fprintf(output, format, kind, message, condition)
}

func TestHolds(t *testing.T) {
	assert("always", "never negative", true)
	assert("sometimes", "is empty", false)
}

func TestIsViolated(t *testing.T) { assert("always", "never negative", false) }
