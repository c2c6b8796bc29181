// Package covered has a function that only the program in another directory calls.
package covered

import "time"

// Serve does nothing for an hour.
func Serve() { time.Sleep(time.Hour) }
