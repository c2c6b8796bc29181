package server

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/testing/freeport"
)

// A server listens on nearHost. If it announces farHost, other servers reach it only through the link.
const nearHost, farHost = "127.0.0.1", "127.0.0.2"

// linkDelay is the delay of the link in each direction.
const linkDelay = time.Millisecond

// link stands for the network between two zones. It listens on farHost, at the ports of the
// servers, and forwards everything to nearHost after linkDelay. It needs no privileges.
type link struct {
	mu        sync.Mutex
	listeners []net.Listener
	sockets   map[uint16]*net.UDPConn // by port
}

// attach makes a server's client port and cluster port reachable on farHost.
func (l *link) attach(port int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	bus := uint16(port + freeport.BusOffset)
	for _, port := range []uint16{uint16(port), bus} {
		listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(hostPort(farHost, port)))
		if err != nil {
			return err
		}
		l.listeners = append(l.listeners, listener)
		go acceptStreams(listener, hostPort(nearHost, port))
	}
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(hostPort(farHost, bus)))
	if err != nil {
		return err
	}
	if l.sockets == nil {
		l.sockets = map[uint16]*net.UDPConn{}
	}
	l.sockets[bus] = socket
	go l.forwardDatagrams(socket, hostPort(nearHost, bus))
	return nil
}

func hostPort(host string, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(host), port)
}

// close stops listening. The streams end with their servers.
func (l *link) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, listener := range l.listeners {
		_ = listener.Close() // nothing is lost
	}
	for _, socket := range l.sockets {
		_ = socket.Close()
	}
}

// forwardDatagrams sends each datagram on from its sender's port on farHost, so that the reply
// crosses the link too.
func (l *link) forwardDatagrams(socket *net.UDPConn, to netip.AddrPort) {
	buffer := make([]byte, 1<<16)
	for {
		n, from, err := socket.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return
		}
		l.mu.Lock()
		sender := l.sockets[from.Port()]
		l.mu.Unlock()
		if datagram := slices.Clone(buffer[:n]); sender != nil {
			time.AfterFunc(linkDelay, func() { _, _ = sender.WriteToUDPAddrPort(datagram, to) }) // datagrams may be lost
		}
	}
}

func acceptStreams(listener net.Listener, to netip.AddrPort) {
	for {
		accepted, err := listener.Accept()
		if err != nil {
			return
		}
		dialed, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(to))
		if err != nil {
			_ = accepted.Close() // the server is down
			continue
		}
		go copyDelayed(dialed, accepted)
		go copyDelayed(accepted, dialed)
	}
}

// copyDelayed writes each piece linkDelay after it has read it, and reads on meanwhile. It closes
// the destination at the end.
func copyDelayed(to io.WriteCloser, from io.Reader) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		buffer := make([]byte, 1<<18)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			pieces <- piece{slices.Clone(buffer[:n]), time.Now().Add(linkDelay)}
		}
	}()
	alarm, err := newAlarm()
	for p := range pieces {
		if err == nil {
			err = alarm.sleep(time.Until(p.due))
		}
		if err == nil {
			_, err = to.Write(p.data)
		}
		if err != nil {
			_ = to.Close() // its reader then closes the other stream, which ends this loop
		}
	}
	alarm.close()
	_ = to.Close() // the servers report a broken stream
}

// RoundTrip returns the median time of a PING across the link, to a server of a setup with Distant.
func (s *Server) RoundTrip(ctx context.Context) (time.Duration, error) {
	var dialer net.Dialer
	connection, err := dialer.DialContext(ctx, "tcp", hostPort(farHost, uint16(s.Port)).String())
	if err != nil {
		return 0, err
	}
	c := &client{respclient.Client{Conn: connection}}
	defer c.Close()
	times := make([]time.Duration, 51)
	for i := range times {
		began := time.Now()
		if _, err := c.call("PING"); err != nil {
			return 0, err
		}
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}
