package logging

import (
	"fmt"
	"io"
	"strings"
)

// PrintFatal says in one line why the process ends.
func PrintFatal(stderr io.Writer, err error) int {
	fmt.Fprintf(stderr, "embernode: %s\n", printable(strings.ReplaceAll(err.Error(), "\n", "; ")))
	return 1
}
