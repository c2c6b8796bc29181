//go:build !js

package program

import "io"

// Execute runs the command in args, such as {"sweep", "--seeds", "1..100"}, and returns the exit
// code.
func (p *Program) Execute(args []string, out, errors io.Writer) int {
	return p.simulator().Execute(args, out, errors, false)
}
