package atomic

import _ "unsafe"

//go:linkname emberPreempt runtime.EmberPreempt
func emberPreempt()

//go:linkname emberPoint runtime.EmberPoint
func emberPoint()
