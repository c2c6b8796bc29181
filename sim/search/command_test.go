package search

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestShellPassesEachWordOn(t *testing.T) {
	longtest.StartsPrograms(t)
	words := []string{
		"zone(1).sim", "my run.sim", "ann's", `"a"`, "$HOME", "`id`", "*", "a;b&c|d", "<x>", "~", "#", "", "a\nb", `\`, "größe",
	}
	output, err := exec.Command("sh", "-c", `printf '%s\0' `+CommandLine(words...)).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(output) != want {
		t.Errorf("got %q and %v, want %q", output, err, want)
	}
}

func TestReproduceReplacesOnlyTheSeed(t *testing.T) {
	for command, want := range map[string]string{
		"SEED/sim run --seed SEED SEED.sim":           "SEED/sim run --seed 7 SEED.sim",
		"sim run --seed SEED":                         "sim run --seed 7",
		"SIM_SEEDS=SEED go test -run '^TestA$/SEED$'": "SIM_SEEDS=7 go test -run '^TestA$/SEED$'",
		"embersim test -seeds=SEED..SEED ./SEED":      "embersim test -seeds=7..7 ./SEED",
	} {
		if got := Reproduce(&Plan{Reproduce: command}, 7, nil); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
