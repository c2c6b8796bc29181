//go:build !linux

package clientio

import (
	"errors"
	"log/slog"
	"net"
)

// newEpollDriver always fails. The configuration already rejects epoll on this system.
func newEpollDriver(listeners []net.Listener, _ Options, _ *slog.Logger) (Driver, error) {
	CloseListeners(listeners)
	return nil, errors.New("epoll is not available on this system")
}
