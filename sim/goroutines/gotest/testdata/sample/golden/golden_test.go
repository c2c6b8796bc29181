package golden

import (
	"flag"
	"testing"
)

var save = flag.Bool("save", false, "a flag that embersim test has too")

func TestFlag(t *testing.T) { t.Log("save:", *save) }
