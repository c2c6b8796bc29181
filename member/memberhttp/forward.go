package memberhttp

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/member"
)

// These headers pass only between members.
const (
	// epochHeader carries the epoch of the owner to which a request is forwarded. A member forwards it
	// again only to an owner with a higher epoch, so no request can go in a circle.
	epochHeader = "Ember-Owner-Epoch"
	// retryHeader says that the sender tries again after a reply with stoppedHeader. It repeats the epoch.
	retryHeader = "Ember-Retry"
	// stoppedHeader marks the reply of a member that has stopped. The request has had no effect.
	stoppedHeader = "Ember-Stopped"
)

var errStopped = errors.New("the member has stopped")

// transport returns Transport or the default. Each Handler has its own, because a package variable
// would be shared by all hosts of a simulation.
func (h *Handler) transport() http.RoundTripper {
	if h.Transport != nil {
		return h.Transport
	}
	h.creating.Do(func() {
		h.defaultTransport = &http.Transport{
			DialContext:         (&net.Dialer{Timeout: 2 * time.Second}).DialContext,
			MaxIdleConnsPerHost: 256,
			IdleConnTimeout:     90 * time.Second,
			TLSHandshakeTimeout: 10 * time.Second,
			DisableCompression:  true,
		}
	})
	return h.defaultTransport
}

// forward relays a request and its reply. After an error the request has had no effect and the client
// has no reply, so the caller may try again.
func (h *Handler) forward(w http.ResponseWriter, r *http.Request, to *member.Owner) (unserved error) {
	describe := func(err error) error { return fmt.Errorf("forwarding to the owner of slot %d: %w", to.Slot, err) }
	target, err := h.urlOf(r, to.Info)
	if err != nil {
		return err
	}
	if h.isShuttingDown(to) {
		return describe(errStopped)
	}
	// The transport may send a request, lose the connection, and dial again.
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	proxy := httputil.ReverseProxy{
		Transport: h.transport(),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL = target
			rewrite(p, to.Epoch)
			if w.Header().Get("Content-Encoding") != "" { // an outer handler compresses the reply
				p.Out.Header.Del("Accept-Encoding")
			}
		},
		ModifyResponse: func(reply *http.Response) error {
			if reply.Header.Get(stoppedHeader) != "" {
				h.stopped.Store(to.ID, newStop(to))
				return errStopped
			}
			removeRepeated(w.Header(), reply.Header)
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			failure, ok := errors.AsType[*net.OpError](err)
			if unsent := ok && failure.Op == "dial" && !connected.Load(); unsent || errors.Is(err, errStopped) {
				unserved = describe(err)
				return
			}
			http.Error(w, describe(err).Error(), http.StatusBadGateway)
		},
	}
	proxy.ServeHTTP(w, r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	return unserved
}

// rewrite sets the headers and trailers of a forwarded request.
func rewrite(p *httputil.ProxyRequest, epoch uint64) {
	p.Out.Header["X-Forwarded-For"] = p.In.Header["X-Forwarded-For"]
	p.SetXForwarded()
	for _, name := range []string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		if values := p.In.Header[name]; values != nil { // they are from the service's own proxy
			p.Out.Header[name] = values
		}
	}
	p.Out.Header.Set(epochHeader, strconv.FormatUint(epoch, 10))
	p.Out.Header.Set(retryHeader, strconv.FormatUint(epoch, 10))
	// Trailers get their values at the end of the body, so a copy of the map would stay empty.
	if p.Out.Trailer = p.In.Trailer; len(p.Out.Trailer) > 0 && p.Out.Body != nil {
		p.Out.ContentLength = -1 // HTTP/1 has trailers only in chunks
	}
}

// removeRepeated removes the headers that an outer handler has set both here and at the owner, so
// that the client gets only the owner's. Cookies and Vary add up, so only their equal values go.
func removeRepeated(own, owners http.Header) {
	for name, values := range owners {
		switch name {
		case "Content-Encoding": // each value stands for a layer
		case "Set-Cookie", "Vary":
			own[name] = slices.DeleteFunc(slices.Clone(own[name]), func(value string) bool { return slices.Contains(values, value) })
		default:
			delete(own, name)
		}
	}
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
