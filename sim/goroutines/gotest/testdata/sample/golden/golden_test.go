package golden

import (
	"testing"

	"example.com/sample/golden/files"
)

func TestFlag(t *testing.T) { t.Log("save:", *files.Save) }
