//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// standIn takes the place of Docker. Like a container, it gives the tests only the variables that
// the command line names, and so no go command. It refuses a program or a working directory that is
// not in a volume.
const standIn = `#!/bin/sh
verb=$1
shift
echo "$verb $*" >>"$0.log"
case $verb in
info) exit 0 ;;
image) test -f "$0.image"; exit ;;
import) tar -t && touch "$0.image"; exit ;;
esac
test -f "$0.image" || { echo "no image" >&2; exit 125; }
volumes= variables=
while :; do
	case $1 in
	--volume=*) volumes="$volumes ${1##*:}" ;;
	--workdir=*) directory=${1#*=} ;;
	--env=*=*) export "${1#*=}"; name=${1#*=}; variables="$variables ${name%%=*} " ;;
	--env=*) variables="$variables ${1#*=} " ;;
	--*) ;;
	*) shift; break ;;
	esac
	shift
done
for path in "$directory" "$1"; do
	mounted=
	for volume in $volumes; do
		case $path/ in "$volume"/*) mounted=yes ;; esac
	done
	test -n "$mounted" || { echo "$path is not mounted" >&2; exit 125; }
done
for name in $(env | sed -n 's/^\([A-Za-z_][A-Za-z_0-9]*\)=.*/\1/p'); do
	case $variables in *" $name "*) ;; *) unset "$name" ;; esac
done
cd "$directory" && PATH=/nowhere exec "$@"
`

func TestTestsRunInAContainer(t *testing.T) {
	longtest.External(t) // it builds the patched library again, for the container's platform
	engine, saved := filepath.Join(t.TempDir(), "docker"), t.TempDir()
	check(os.WriteFile(engine, []byte(standIn), 0o700))
	command := exec.Command("go", "test", "-vet=off", "-v", "./testdata/contained")
	command.Env = append(os.Environ(), "SIM_CONTAINER="+engine, "SAVED="+saved, "SIM_BINARY=", "SIM_SOURCE=")
	output, _ := command.CombinedOutput()

	const want = `(?s)crashed: main.main.*panic: contained.*--- FAIL: TestProgram.*/missing is no directory.*--- FAIL: TestMissingProgram`
	if !regexp.MustCompile(want).Match(output) {
		t.Errorf("want a match of %s\n%s", want, output)
	}
	if files := must(filepath.Glob(saved + "/seed-1.*")); len(files) != 2 {
		t.Errorf("saved %q, want a run and its page", files)
	}
	if calls := string(must(os.ReadFile(engine + ".log"))); !strings.Contains(calls, "--pull=never --network=none") {
		t.Errorf("the calls of the engine:\n%s", calls)
	}
}
