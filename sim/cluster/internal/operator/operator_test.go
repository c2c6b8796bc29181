package operator

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// The operator and the checks recognize some errors by their text. If core rewords one, the
// operator stops retrying it, or a check stops applying, and no run fails.
func TestRecognizedErrorsExistInCore(t *testing.T) {
	top, _ := filepath.Glob("../../../../core/*.go")
	below, _ := filepath.Glob("../../../../core/*/*.go")
	errorText := regexp.MustCompile(`"(ERR|LOADING) [^"\n]*`)
	components, _ := filepath.Glob("../../../../core/internal/*/*.go")
	var all strings.Builder
	for _, name := range slices.Concat(top, below, components) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.WriteString(strings.ToLower(strings.Join(errorText.FindAllString(string(source), -1), "\n")))
	}
	for _, part := range append([]string{facts.NotAppliedError[1:]}, transientErrors...) {
		if !strings.Contains(all.String(), strings.ToLower(part)) {
			t.Errorf("no error in core contains %q", part)
		}
	}
}
