// Package memberhttp sends each HTTP request to the member that owns its key. It is part of Ember's
// supported API. It is separate from package member so that other services do not link net/http.
package memberhttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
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
//
// The Handler keeps up to 1 MiB of a body to send it again. A larger request gets 503 if it reaches
// an owner that has stopped. A wait counts toward the server's WriteTimeout, but not its
// ReadTimeout. For a body that is chunked or over 1 MiB, a middleware's ResponseWriter needs an
// Unwrap method for that. If a middleware sets a header on both members, the client gets the
// owner's value, but both values of Set-Cookie and Vary.
//
// With Replicated, the owner is the primary, and the Handler holds no slot. Next calls Write
// or Read with the request's context, which ends after Timeout, and passes their errors to [Error].
//
// After [member.Member.Close] or [member.Member.Leave], keep the server running for a second. The
// other members learn meanwhile that it has stopped, and hold their requests back.
type Handler struct {
	// Member needs [member.Options.State], unless its weight is 0.
	Member *member.Member
	// Replicated is set in place of Member by a service on package replicated.
	Replicated Replicated
	// Key returns a request's key. It must not read the body.
	Key func(*http.Request) string
	// Slot is set in place of Key if requests name their slots, as those of a scan do. A result that is
	// not between 0 and member.Slots-1 gets the reply 400.
	Slot func(*http.Request) int
	// Next serves the requests for this member's keys. A member of weight 0 without State has none.
	Next http.Handler

	// Address returns where a member serves HTTP, as "host:port", "http://host:port" or
	// "https://host:port". The default returns the member's metadata.
	Address func(member.Info) string
	// Transport forwards the requests. The default is like [http.DefaultTransport], but uses no proxy
	// and keeps more connections. It closes them after 90 idle seconds. The servers' IdleTimeout, which
	// defaults to their ReadTimeout, must be longer, or a request may meet a closing connection. For the
	// same reason, your own Transport should have the method CloseIdleConnections.
	Transport http.RoundTripper
	// Timeout is how long a request may wait for its slot, or for an owner that restarts. The default
	// is 15 seconds. An owner that has replied that it has stopped gets no request for 2.5 seconds,
	// even if Timeout is shorter.
	Timeout time.Duration

	// stopped and failed map a member's ID to a *stop: that of its last reply that it has stopped, and
	// that of the first request that found it failed.
	stopped, failed sync.Map
	// creating creates defaultTransport.
	creating         sync.Once
	defaultTransport *http.Transport
}

const (
	defaultTimeout = 15 * time.Second
	// firstPause and longestPause bound the time between two attempts.
	firstPause, longestPause = time.Millisecond, 100 * time.Millisecond
)

// An exchange is a request on its way through a Handler.
type exchange struct {
	*Handler
	w http.ResponseWriter
	r *http.Request
	// key is "" if the Handler has Slot.
	key  string
	slot int
	// body is nil if the request has none, or until it has to wait or is forwarded.
	body *keptBody
	// prepared is set once the body is ready for a wait.
	prepared bool
	// forwards counts the attempts to forward the request.
	forwards int
	// refusal is the error without effect that Next has passed to Error in this attempt, or nil.
	refusal error
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := exchange{Handler: h, w: w, r: r}
	ctx, cancel := context.WithTimeout(r.Context(), h.timeout())
	defer cancel()
	if h.Slot != nil {
		x.slot = h.Slot(r)
	} else {
		x.key = h.Key(r)
		x.slot = member.SlotOf(x.key)
	}
	if x.slot < 0 || x.slot >= member.Slots {
		http.Error(w, fmt.Sprintf("%d is not a slot from 0 to %d", x.slot, member.Slots-1), http.StatusBadRequest)
		return
	}
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := x.attempt(ctx)
		if err == nil {
			return
		}
		if !x.body.canRepeat() {
			unavailable(w, err)
			return
		}
		x.prepareToWait()
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			unavailable(w, err)
			return
		}
	}
}

// A cluster is what a Handler needs from both kinds of member.
type cluster interface {
	View() *member.View
	LastView() *member.View
	Done() <-chan struct{}
}

// Replicated is a [replicated.Member] with any type of state.
type Replicated interface {
	cluster
	CheckOwner(slot int) error
}

func (h *Handler) cluster() cluster {
	if h.Replicated != nil {
		return h.Replicated
	}
	return h.Member
}

func (h *Handler) timeout() time.Duration { return cmp.Or(h.Timeout, defaultTimeout) }

func (h *Handler) hasStopped() bool {
	select {
	case <-h.cluster().Done():
		return true
	default:
		return false
	}
}

// attempt replies to the request, or returns the reason for another attempt.
func (x *exchange) attempt(ctx context.Context) error {
	if x.r.ContentLength != 0 && x.waitsForSlot() {
		x.prepareToWait()
	}
	err := x.serve(ctx)
	if err == nil {
		return nil
	}
	epoch := x.r.Header.Get(epochHeader)
	sentIn, _ := strconv.ParseUint(epoch, 10, 64) // 0 for a client's request
	senderRetries := epoch != "" && x.r.Header.Get(retryHeader) == epoch
	other, elsewhere := errors.AsType[*member.NotOwnerError](err)
	switch {
	case senderRetries && (errors.Is(err, member.ErrNotRunning) || x.hasStopped()):
		x.replyStopped() // the sender's view is newer than this one
		return nil
	case !elsewhere, x.refusal != nil && !x.body.canRepeat():
		unavailable(x.w, err)
		return nil
	case other.Owner.Epoch <= sentIn:
		return fmt.Errorf("the request was forwarded here, so this member's view is old or the owner's address is wrong: %w", err)
	}
	next := other.Owner
	if epoch == "" && x.hasStopped() {
		next = x.detour(next)
	}
	x.forwards++
	x.keepBody()
	return x.forward(x.w, x.body.attempt(x.r), &next)
}

// waitsForSlot reports whether the request is likely to wait.
func (x *exchange) waitsForSlot() bool {
	if x.Member != nil && x.Slot == nil {
		if _, held := x.Member.Holds(x.key); held {
			return false
		}
	}
	view := x.cluster().View()
	return view.OwnerOfSlot(x.slot).ID == view.Self
}

// detour returns where a member that has stopped sends a client's request. Its view no longer
// changes, so the owner may be gone. It tries the other members in turn, which know the current one.
func (x *exchange) detour(owner member.Owner) member.Owner {
	view := x.cluster().LastView()
	others := slices.DeleteFunc(slices.Clone(view.Members), func(m member.Info) bool { return m.ID == view.Self })
	first := slices.IndexFunc(others, func(m member.Info) bool { return m.ID == owner.ID })
	if first < 0 || x.forwards == 0 {
		return owner
	}
	// The lower epoch lets that member forward to the same owner.
	return member.Owner{Info: others[(first+x.forwards)%len(others)], Slot: owner.Slot, Epoch: owner.Epoch - 1}
}

func (x *exchange) keepBody() {
	if x.body == nil {
		x.body = keepBody(x.r)
	}
}

func (x *exchange) prepareToWait() {
	if !x.prepared {
		x.prepared = true
		x.keepBody()
		x.body.prepareToWait(x.w, x.timeout())
	}
}

// serve passes the request to Next, or returns why this member does not serve it.
func (x *exchange) serve(ctx context.Context) error {
	if x.Replicated != nil {
		return x.serveReplicated(ctx)
	}
	release, err := x.Member.AcquireSlot(ctx, x.slot)
	if err != nil {
		return err
	}
	defer release()
	x.Next.ServeHTTP(x.w, x.requestForNext())
	return nil
}

func (x *exchange) requestForNext() *http.Request {
	r := x.r
	if forwarded := r.Header.Get(epochHeader) != ""; forwarded || x.body != nil {
		r = x.body.attempt(r)
		// Next may copy the headers into a request for another key.
		r.Header = r.Header.Clone()
		r.Header.Del(epochHeader)
		r.Header.Del(retryHeader)
	}
	return r
}

// replyStopped tells the member that has sent the request to try again, on another connection.
func (x *exchange) replyStopped() {
	// Closing a connection with unread bytes resets it, which could destroy the reply.
	if x.r.ContentLength > 0 {
		_, _ = io.CopyN(io.Discard, x.r.Body, maxKept) // after an error, the sender has gone
	}
	x.w.Header().Set(stoppedHeader, "1")
	x.w.Header().Set("Connection", "close")
	unavailable(x.w, member.ErrNotRunning)
}

func unavailable(w http.ResponseWriter, cause error) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, cause.Error(), http.StatusServiceUnavailable)
}
