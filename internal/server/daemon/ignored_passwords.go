package daemon

import (
	"log/slog"
	"os"
	"strings"

	"github.com/ember-cluster/ember/internal/server/config"
)

// warnOfIgnoredPasswords warns if the node has no password although a variable of another image
// gives one. Redis's own image ignores these variables too, so using them would lock its clients
// out.
func warnOfIgnoredPasswords(c *config.Config, log *slog.Logger) {
	var ignored []string
	for _, variable := range []string{"REDIS_PASSWORD", "REDIS_PASSWORD_FILE", "VALKEY_PASSWORD", "VALKEY_PASSWORD_FILE"} {
		if os.Getenv(variable) != "" {
			ignored = append(ignored, variable)
		}
	}
	// The entry point applies the last one, unless a script comes between it and the server.
	for _, variable := range []string{"REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS"} {
		if strings.Contains(os.Getenv(variable), "requirepass") {
			ignored = append(ignored, variable)
		}
	}
	if len(ignored) > 0 && c.NewUsers().Default().AnyPassword() {
		log.Warn("the configuration has no password, and the one in the environment is ignored: set EMBER_REQUIREPASS or --requirepass",
			"variables", strings.Join(ignored, " "))
	}
}
