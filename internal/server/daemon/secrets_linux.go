package daemon

import (
	"os"
	"slices"
	"strings"
	"unsafe"

	"github.com/ember-cluster/ember/core/store/settings"
)

// commandLine has the original arguments. Go does not copy them, so they are the memory that ps shows.
var commandLine = slices.Clone(os.Args)

// hideSecrets overwrites the passwords on the process's command line, and returns an intact copy of
// args.
func hideSecrets(args []string) (intact []string) {
	for _, arg := range args {
		intact = append(intact, strings.Clone(arg))
	}
	secret, needsValue := false, false
	for _, value := range commandLine {
		flag, isFlag := strings.CutPrefix(value, "--")
		if isFlag && !needsValue {
			end := strings.IndexAny(flag+"=", "= \t")
			name := settings.CanonicalName(flag[:end])
			secret = name == "user" || name == "rename-command" || settings.IsSecret(name)
			needsValue = secret && end == len(flag) // a password may begin with "--"
			value = flag[min(end+1, len(flag)):]
		} else {
			needsValue = false
		}
		if secret {
			copy(unsafe.Slice(unsafe.StringData(value), len(value)), strings.Repeat("*", len(value)))
		}
	}
	return intact
}
