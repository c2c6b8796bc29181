//go:build !linux

package clientio

import (
	"errors"
	"log/slog"
	"net"
)

// newEpollDriver fails: the settings do not let it be asked for.
func newEpollDriver(listeners []net.Listener, _ Options, _ *slog.Logger) (Driver, error) {
	CloseListeners(listeners)
	return nil, errors.New("this system does not have epoll")
}
