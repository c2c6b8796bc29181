package logging

import (
	"fmt"
	"io"
	"strings"
)

// PrintFatal prints err as one line and returns the exit status 1.
func PrintFatal(stderr io.Writer, err error) int {
	fmt.Fprintf(stderr, "embernode: %s\n", printable(strings.ReplaceAll(err.Error(), "\n", "; ")))
	return 1
}
