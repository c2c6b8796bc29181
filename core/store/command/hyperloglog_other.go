//go:build !amd64

package command

// raise raises each register to at least its counterpart in other.
func (d *denseRegisters) raise(other *denseRegisters) { d.raiseByWords(other) }

// countDense returns the histogram of dense registers.
func (h hyperLogLog) countDense() ranks { return h.countByWords() }
