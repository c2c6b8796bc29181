package declined

import "testing"

func TestMain(*testing.M) {}

func TestNever(t *testing.T) { t.Fail() }
