package daemon

import (
	"fmt"
	"net"
	"os"

	"github.com/ember-cluster/ember/internal/server/config"
)

// serviceManager returns INFO's process_supervised: "systemd" or "no".
func serviceManager(v config.Supervised) string {
	if v == "no" || os.Getenv("NOTIFY_SOCKET") == "" {
		return "no"
	}
	return "systemd"
}

// notify sends a state change to systemd if the node is supervised. See sd_notify(3).
func notify(v config.Supervised, state string) error {
	if serviceManager(v) == "no" {
		return nil
	}
	path := os.Getenv("NOTIFY_SOCKET")
	if path[0] == '@' {
		path = "\x00" + path[1:] // abstract socket
	}
	socket, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer socket.Close()
	_, err = socket.Write([]byte(state))
	return err
}

// writePidFile writes the process ID to path, unless path is empty.
func writePidFile(path string) error {
	if path == "" {
		return nil
	}
	return os.WriteFile(path, fmt.Appendf(nil, "%d\n", os.Getpid()), 0o644)
}
