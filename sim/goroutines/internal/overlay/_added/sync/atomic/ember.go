package atomic

import _ "unsafe"

//go:linkname emberPoint runtime.EmberPoint
func emberPoint()
