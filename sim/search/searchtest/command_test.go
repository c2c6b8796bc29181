package searchtest

import (
	"runtime/debug"
	"testing"
)

func TestTheCommandToRepeatATestHasItsTags(t *testing.T) {
	settings := []debug.BuildSetting{{Key: "-trimpath", Value: "true"}, {Key: "-tags", Value: "purego,slow"}}
	const want = `go test -tags purego,slow -run '^TestStore$/^1\+1$'`
	if got := goTestCommand("TestStore/1+1", settings); got != want {
		t.Errorf("got %s", got)
	}
	t.Setenv("GOFLAGS", "-trimpath -tags=purego,slow")
	if got := goTestCommand("TestStore", settings); got != "go test -run '^TestStore$'" {
		t.Errorf("with GOFLAGS, got %s", got)
	}
}
