package overlay

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestEditsKeepLineNumbers(t *testing.T) {
	original, files := patchToolchain(t)
	for name, text := range files {
		if before, err := fs.ReadFile(original, name); err == nil && strings.Count(text, "\n") != strings.Count(string(before), "\n") {
			t.Errorf("the edits change the number of lines in %s", name)
		}
	}
}

func TestEditThatDoesNotMatchIsAnError(t *testing.T) {
	_, err := patch(fstest.MapFS{"runtime/proc.go": {Data: []byte("package runtime\n")}})
	if err == nil || !strings.Contains(err.Error(), `runtime/proc.go has no "gdestroy(gp)"`) {
		t.Error(err)
	}
}

func TestSupported(t *testing.T) {
	for _, c := range []struct{ version, system, architecture, advice string }{
		{"go1.27.5", "linux", "amd64", ""},
		{"go1.26.8", "linux", "amd64", "GOTOOLCHAIN="},
		{"go1.27.3 X:jsonv2", "linux", "arm64", ""},
		{"go1.28.0", "linux", "amd64", "GOTOOLCHAIN="},
		{"go1.27.5", "darwin", "arm64", "container"},
		{"go1.27.5", "linux", "386", "container"},
	} {
		err := Supported(c.version, c.system, c.architecture)
		if (err == nil) != (c.advice == "") || err != nil && !strings.Contains(err.Error(), c.advice) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestCompilerFlagsOfTheUserStayInEffect(t *testing.T) {
	longtest.StartsPrograms(t)
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	toolchain := Toolchain{root: root, goFlags: "-trimpath '-gcflags=all=-N -l'"}
	args := toolchain.withoutIntrinsics([]string{"-gcflags=net/http=-S", "-race", "-gcflags=" + recordPrefix + "-m", "."})
	got := strings.NewReplacer("-gcflags=", "", noIntrinsics, "OFF").Replace(strings.Join(args, "; "))
	const want = "all=OFF; all=-N -l OFF; net/http=-S OFF; -m OFF; std=; std=-N -l; net/http=-S; ember.invalid=-m; -race; ."
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
