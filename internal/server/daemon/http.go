package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
)

// inspector is the part of server.Inspector that the HTTP port needs.
type inspector interface {
	WhyNotReady(ctx context.Context) (string, error)
	Snapshot(ctx context.Context) (*server.Snapshot, error)
}

const (
	// loopTimeout is how long a request waits for the event loop.
	loopTimeout = 5 * time.Second
	// httpTimeout limits the reading of a request and the writing of its response.
	httpTimeout = 2 * loopTimeout
	// maxHTTPConnections keeps the port from using up the file descriptors of clients and logs.
	maxHTTPConnections = 32
)

// serveHTTP serves the probes and the metrics until the returned server is closed. If address is
// empty, it opens no port.
func serveHTTP(address config.ListenAddr, node inspector, log *slog.Logger) (*http.Server, error) {
	s := &http.Server{
		ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, MaxHeaderBytes: 16 << 10,
		ErrorLog:  slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnState: new(httpConnections).onState,
	}
	if address == "" {
		return s, nil
	}
	listener, err := net.Listen("tcp", string(address))
	if err != nil {
		return nil, fmt.Errorf("http-address: %w", err)
	}
	log.Info("serving probes and metrics over HTTP", "address", listener.Addr())
	s.Handler = newHandler(node, log)
	go func() {
		_ = s.Serve(listener) // it ends when the server is closed
	}()
	return s, nil
}

// httpConnections enforces maxHTTPConnections. It closes the connection that has been idle for the
// longest time, so that such connections cannot keep a probe out.
type httpConnections struct {
	mu sync.Mutex
	// idle wait for a request, oldest first, and active have one.
	idle, active []net.Conn
}

func (h *httpConnections) onState(connection net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	same := func(other net.Conn) bool { return other == connection }
	h.idle = slices.DeleteFunc(h.idle, same)
	h.active = slices.DeleteFunc(h.active, same)
	switch state {
	case http.StateNew, http.StateIdle:
		h.idle = append(h.idle, connection)
	case http.StateActive:
		h.active = append(h.active, connection)
	}
	if state == http.StateNew && len(h.idle)+len(h.active) > maxHTTPConnections {
		h.idle[0].Close()
		h.idle = slices.Delete(h.idle, 0, 1)
	}
}

func newHandler(node inspector, log *slog.Logger) http.Handler {
	mux := http.NewServeMux()
	// A node that opens its directory or syncs it at the end is alive, because killing it then
	// would only lose that work.
	mux.Handle("GET /livez", probe(func(ctx context.Context) error {
		if _, err := node.WhyNotReady(ctx); !errors.Is(err, server.ErrNotRunning) {
			return err
		}
		return nil
	}))
	mux.Handle("GET /readyz", probe(func(ctx context.Context) error {
		reason, err := node.WhyNotReady(ctx)
		if reason != "" {
			return errors.New(reason)
		}
		return err
	}))
	mux.Handle("GET /prestop", preStop{node, log})
	mux.Handle("GET /metrics", newMetricsHandler(node))
	return mux
}

// probe is a check that responds with "ok", or with status 503 and the error.
type probe func(context.Context) error

func (p probe) ServeHTTP(response http.ResponseWriter, request *http.Request) {
	ctx, cancel := context.WithTimeout(request.Context(), loopTimeout)
	defer cancel()
	if err := p(ctx); err != nil {
		http.Error(response, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(response, "ok")
}
