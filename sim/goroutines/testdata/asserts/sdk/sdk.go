// Package sdk stands in for the Antithesis SDK. It writes what version 0.9.0 does.
package sdk

import (
	"fmt"
	"os"
)

var output, _ = os.OpenFile(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)

// Assert reports one outcome of an assertion.
func Assert(kind, message, file string, hit, condition bool) {
	const format = `{"antithesis_assert":{"location":{"file":%q,"begin_line":7},"assert_type":%q,"message":%q,"hit":%t,"condition":%t,` +
		`"details":{"balance":-5}}}` + "\n"
	fmt.Fprintf(output, format, file, kind, message, hit, condition)
}
