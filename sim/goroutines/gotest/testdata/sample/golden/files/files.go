// Package files is a helper for tests. It defines a flag that embersim test has too.
package files

import "flag"

const name = "save"

var Save = flag.CommandLine.Bool(name, false, "rewrite the golden files")
