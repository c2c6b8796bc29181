package initializer

import "testing"

func init() { panic("early") }

func TestNever(*testing.T) {}
