package daemon

import (
	"fmt"
	"net"
	"os"

	"github.com/ember-cluster/ember/internal/server/config"
)

// serviceManager names the service manager that is told of changes, as INFO does, or says no.
func serviceManager(v config.Supervised) string {
	if v == "no" || os.Getenv("NOTIFY_SOCKET") == "" {
		return "no"
	}
	return "systemd"
}

// notify tells systemd of a change of state, see sd_notify(3), if it has asked for that and may be told.
func notify(v config.Supervised, state string) error {
	if serviceManager(v) == "no" {
		return nil
	}
	path := os.Getenv("NOTIFY_SOCKET")
	if path[0] == '@' {
		path = "\x00" + path[1:] // a name that is no file's
	}
	socket, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer socket.Close()
	_, err = socket.Write([]byte(state))
	return err
}

// writePidFile leaves the number of the process in a file, if one is named.
func writePidFile(path string) error {
	if path == "" {
		return nil
	}
	return os.WriteFile(path, fmt.Appendf(nil, "%d\n", os.Getpid()), 0o644)
}
