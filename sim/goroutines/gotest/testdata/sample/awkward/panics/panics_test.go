package panics

import "testing"

func TestPanics(t *testing.T) {
	t.Run("inner", func(*testing.T) { panic("inner") })
}
