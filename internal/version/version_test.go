package version

import (
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

func TestDescribe(t *testing.T) {
	if line := Describe("embernode", "1.2.3"); !strings.HasPrefix(line, "embernode 1.2.3 "+runtime.Version()+" ") || strings.Contains(line, "\n") {
		t.Errorf("the version is %q", line)
	}
}

func TestSource(t *testing.T) {
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "0123abcd"}
	for _, test := range []struct {
		info debug.BuildInfo
		want string
	}{
		{debug.BuildInfo{}, ""},
		{debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, ""},
		{debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}}, " module v1.2.3"},
		{debug.BuildInfo{Main: debug.Module{Version: "v1.2.3+dirty"}, Settings: []debug.BuildSetting{revision}}, " commit 0123abcd"},
		{debug.BuildInfo{Settings: []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "true"}}}, " commit 0123abcd (modified)"},
	} {
		if got := source(&test.info); got != test.want {
			t.Errorf("the source of %+v is %q, not %q", test.info, got, test.want)
		}
	}
}
