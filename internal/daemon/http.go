package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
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
	maxHTTPConnections = 64
)

// serveHTTP serves the probes and the metrics until the returned server is closed. If address is
// empty, it opens no port.
func serveHTTP(address config.ListenAddr, node inspector, log *slog.Logger) (*http.Server, error) {
	var open atomic.Int32
	s := &http.Server{
		ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnState: func(connection net.Conn, state http.ConnState) {
			if state == http.StateNew && open.Add(1) > maxHTTPConnections {
				connection.Close()
			} else if state == http.StateClosed {
				open.Add(-1)
			}
		},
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
