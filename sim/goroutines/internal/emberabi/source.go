package emberabi

import _ "embed" // for Source

// Source is the file that the overlay adds to the standard library.
//
//go:embed abi.go
var Source string
