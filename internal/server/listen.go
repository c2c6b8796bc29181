package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
)

// listenForClients opens the plain TCP port, unless clients use only TLS or only the Unix socket.
// It also opens the Sentinel port and that socket.
func listenForClients(s *config.Flags, onlyUnix bool) (listeners []net.Listener, port uint16, err error) {
	onlyTLS := s.Port == 0 && s.TLSPort != 0
	if !onlyTLS && !onlyUnix {
		if listeners, err = listenOn(uint16(s.Port), s); err != nil {
			return nil, 0, fmt.Errorf("client port %d: %w", s.Port, err)
		}
		port = clientio.AddrPort(listeners[0].Addr()).Port()
	}
	sentinel, err := listenOnAll(s, namedPort{"sentinel-port", s.SentinelPort})
	if err != nil {
		clientio.CloseListeners(listeners)
		return nil, 0, err
	}
	listeners = append(listeners, sentinel...)
	if s.UnixSocket != "" {
		local, err := listenUnix(s)
		if err != nil {
			clientio.CloseListeners(listeners)
			return nil, 0, err
		}
		listeners = append(listeners, local)
	}
	return listeners, port, nil
}

// namedPort is a port and the name of its setting.
type namedPort struct {
	name   string
	number config.PortNumber
}

// listenOnAll opens those of the ports that are not 0.
func listenOnAll(s *config.Flags, ports ...namedPort) (listeners []net.Listener, err error) {
	for _, port := range ports {
		if port.number == 0 {
			continue
		}
		more, err := listenOn(uint16(port.number), s)
		if err != nil {
			clientio.CloseListeners(listeners)
			return nil, fmt.Errorf("%s %d: %w", port.name, port.number, err)
		}
		listeners = append(listeners, more...)
	}
	return listeners, nil
}

// listenOn opens a port on every bind address. With port 0, the system chooses it for the first
// address and the others use the same.
func listenOn(port uint16, s *config.Flags) (listeners []net.Listener, err error) {
	for _, bind := range s.Bind {
		listener, err := listen(netip.AddrPortFrom(bind.Address, port), s)
		if err != nil && bind.Optional && unavailable(err) {
			continue
		}
		if err != nil {
			clientio.CloseListeners(listeners)
			return nil, err
		}
		listeners = append(listeners, listener)
		port = clientio.AddrPort(listener.Addr()).Port()
	}
	if len(listeners) == 0 {
		return nil, fmt.Errorf("this host has none of the addresses %s", s.Bind)
	}
	return listeners, nil
}

// listenUnix opens the Unix socket. Like Redis, it replaces a stale socket file.
func listenUnix(s *config.Flags) (net.Listener, error) {
	if info, err := os.Lstat(s.UnixSocket); err == nil && info.Mode().Type() == os.ModeSocket {
		_ = os.Remove(s.UnixSocket) // Listen reports any problem
	}
	listener, err := net.Listen("unix", s.UnixSocket)
	if err != nil {
		return nil, fmt.Errorf("unixsocket: %w", err)
	}
	if s.UnixSocketPerm != 0 {
		if err := os.Chmod(s.UnixSocket, os.FileMode(s.UnixSocketPerm)); err != nil {
			listener.Close() // no data is at stake
			return nil, fmt.Errorf("unixsocketperm: %w", err)
		}
	}
	if s.UnixSocketGroup != "" {
		if err := chgrp(s.UnixSocket, s.UnixSocketGroup); err != nil {
			listener.Close() // no data is at stake
			return nil, fmt.Errorf("unixsocketgroup: %w", err)
		}
	}
	setBacklog(listener, int(s.TCPBacklog))
	return listener, nil
}

// chgrp changes the group of a file. name is a group name or number.
func chgrp(path, name string) error {
	number, err := strconv.Atoi(name)
	if err != nil {
		group, err := user.LookupGroup(name)
		if err != nil {
			return err
		}
		if number, err = strconv.Atoi(group.Gid); err != nil {
			return err
		}
	}
	return os.Chown(path, -1, number)
}

// unavailable reports whether err means that the host lacks the address or its family.
func unavailable(err error) bool {
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)
}

func listen(address netip.AddrPort, s *config.Flags) (net.Listener, error) {
	config := net.ListenConfig{KeepAlive: -1} // set on each connection when it is accepted
	network := "tcp6"                         // IPv6 only, so that IPv4 can be bound separately
	if address.Addr().Is4() {
		network = "tcp4"
	}
	listener, err := config.Listen(context.Background(), network, address.String())
	if err != nil {
		return nil, err
	}
	setBacklog(listener, int(s.TCPBacklog))
	return listener, nil
}
