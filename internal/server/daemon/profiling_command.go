package daemon

import (
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
)

// serveCommandLine is pprof.Cmdline with secrets redacted.
func serveCommandLine(response http.ResponseWriter, _ *http.Request) {
	response.Header().Set("X-Content-Type-Options", "nosniff")
	response.Header().Set("Content-Type", "text/plain; charset=utf-8")
	// fails if the client has gone
	_, _ = io.WriteString(response, strings.Join(withoutSecrets(os.Args), "\x00"))
}

// withoutSecrets redacts the values of secret flags, whether they are separate arguments or follow
// "=".
func withoutSecrets(args []string) []string {
	const hidden = "(redacted)"
	shown := make([]string, len(args))
	secret := false
	for i, arg := range args {
		name, _, joined := strings.Cut(arg, "=")
		switch flag, ok := strings.CutPrefix(name, "--"); {
		case ok && settings.IsSecret(flag):
			secret, shown[i] = !joined, name
			if joined {
				shown[i] += "=" + hidden
			}
		case secret && !ok:
			shown[i] = hidden
		default:
			secret, shown[i] = false, arg
		}
	}
	return shown
}
