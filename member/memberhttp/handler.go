// Package memberhttp sends each HTTP request to the member that owns its key. It is part of Ember's
// supported API. It is separate from package member so that other services do not link net/http.
package memberhttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/member"
)

// A Handler passes a request to Next if this member owns its key, and holds the key's slot until
// Next returns. It forwards any other request to the owner, as a reverse proxy. All members must
// serve the same Handler at the same paths.
//
// The Handler itself replies with 503 if the request has had no effect, because no member has
// admitted it in time. It replies with 502 if the connection to the owner broke, so that the outcome
// is unknown. The body of either names the cause.
type Handler struct {
	// Member needs [member.Options.State].
	Member *member.Member
	// Key returns a request's key. It must not read the body.
	Key func(*http.Request) string
	// Next serves the requests for this member's keys.
	Next http.Handler

	// Address returns where a member serves HTTP, as "host:port", "http://host:port" or
	// "https://host:port". The default returns the member's metadata.
	Address func(member.Info) string
	// Transport forwards the requests. The default is like [http.DefaultTransport], but uses no proxy
	// and keeps more connections.
	Transport http.RoundTripper
	// Timeout is how long a request may wait for its slot, or for a connection to the owner. The
	// default is 15 seconds.
	Timeout time.Duration
}

// epochHeader carries the epoch of the owner to which a request is forwarded. A member forwards it
// again only to an owner with a higher epoch, so no request can go in a circle.
const epochHeader = "Ember-Owner-Epoch"

const (
	defaultTimeout = 15 * time.Second
	// firstPause and longestPause bound the time between two attempts.
	firstPause, longestPause = time.Millisecond, 100 * time.Millisecond
)

var defaultTransport = &http.Transport{
	DialContext:         (&net.Dialer{Timeout: 2 * time.Second}).DialContext,
	MaxIdleConnsPerHost: 256,
	IdleConnTimeout:     90 * time.Second,
	TLSHandshakeTimeout: 10 * time.Second,
	DisableCompression:  true,
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), cmp.Or(h.Timeout, defaultTimeout))
	defer cancel()
	key := h.Key(r)
	sentIn, _ := strconv.ParseUint(r.Header.Get(epochHeader), 10, 64) // 0 for a client's request
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		release, err := h.Member.Acquire(ctx, key)
		if err == nil {
			h.serve(w, r, release)
			return
		}
		other, elsewhere := errors.AsType[*member.NotOwnerError](err)
		switch {
		case !elsewhere:
			unavailable(w, err)
			return
		case other.Owner.Epoch <= sentIn:
			err = fmt.Errorf("the request was forwarded here, so this member's view is old or the owner's address is wrong: %w", err)
		default:
			if err = h.forward(w, r, &other.Owner); err == nil {
				return
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			unavailable(w, err)
			return
		}
	}
}

func (h *Handler) serve(w http.ResponseWriter, r *http.Request, release func()) {
	defer release()
	if r.Header.Get(epochHeader) != "" { // Next may copy the headers into a request for another key
		r = r.Clone(r.Context())
		r.Header.Del(epochHeader)
	}
	h.Next.ServeHTTP(w, r)
}

func unavailable(w http.ResponseWriter, cause error) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, cause.Error(), http.StatusServiceUnavailable)
}

// forward relays a request and its reply. After an error it has sent neither, so the caller may try again.
func (h *Handler) forward(w http.ResponseWriter, r *http.Request, owner *member.Owner) (unsent error) {
	target, err := h.urlOf(r, owner.Info)
	if err != nil {
		return err
	}
	// The transport may send a request, lose the connection, and dial again.
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	proxy := httputil.ReverseProxy{
		Transport: cmp.Or[http.RoundTripper](h.Transport, defaultTransport),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL = target
			p.Out.Header["X-Forwarded-For"] = p.In.Header["X-Forwarded-For"]
			p.SetXForwarded()
			for _, name := range []string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto"} {
				if values := p.In.Header[name]; values != nil { // they are from the service's own proxy
					p.Out.Header[name] = values
				}
			}
			p.Out.Header.Set(epochHeader, strconv.FormatUint(owner.Epoch, 10))
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			err = fmt.Errorf("forwarding to the owner of slot %d: %w", owner.Slot, err)
			if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" && !connected.Load() {
				unsent = err
				return
			}
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}
	attempt := r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
	if r.Body != nil {
		attempt.Body = io.NopCloser(r.Body) // the next attempt needs it
	}
	proxy.ServeHTTP(w, attempt)
	return unsent
}

// urlOf returns the URL of a request at another member.
func (h *Handler) urlOf(r *http.Request, owner member.Info) (*url.URL, error) {
	address := owner.Metadata
	if h.Address != nil {
		address = h.Address(owner)
	}
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	server, err := url.Parse(address)
	if err != nil || server.Host == "" {
		return nil, fmt.Errorf("member %s has the HTTP address %q, which names no host", owner.ID, address)
	}
	// An outer handler, such as http.StripPrefix, may have changed r.URL.
	target, err := url.ParseRequestURI(cmp.Or(r.RequestURI, r.URL.RequestURI()))
	if err != nil {
		return nil, err
	}
	target.Scheme, target.Host = server.Scheme, server.Host
	return target, nil
}
