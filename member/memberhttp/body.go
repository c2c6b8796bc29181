package memberhttp

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// maxKept is the size up to which a request's body is kept for another attempt.
const maxKept = 1 << 20

// A keptBody lets several attempts read a request's body from its start. The transport may still be
// reading for one attempt when the next begins.
type keptBody struct {
	request *http.Request
	// trailer has the names of the request's trailers, and no values.
	trailer http.Header
	// exceeded is set once kept has more than maxKept bytes, so that it takes no more.
	exceeded atomic.Bool

	// mutex guards the remaining fields, and the request's Body and Trailer.
	mutex sync.Mutex
	kept  []byte
	// size is the number of bytes that the request's Body has returned, and err is its error.
	size int
	err  error
}

// keepBody returns nil if the request has no body.
func keepBody(r *http.Request) *keptBody {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	return &keptBody{request: r, trailer: r.Trailer.Clone()}
}

func (b *keptBody) canRepeat() bool { return b == nil || !b.exceeded.Load() }

// attempt returns a shallow copy of a request, with a reader of the whole body.
func (b *keptBody) attempt(r *http.Request) *http.Request {
	copied := r.WithContext(r.Context())
	if b != nil {
		copied.Trailer = b.trailer.Clone()
		copied.Body = &bodyReader{body: b, trailer: copied.Trailer}
	}
	return copied
}

// prepareToWait keeps the server's ReadTimeout from ending a request that waits for up to limit. It
// reads a small body now. For any other it moves the deadline, which needs a ResponseWriter that
// can be unwrapped.
func (b *keptBody) prepareToWait(w http.ResponseWriter, limit time.Duration) {
	if b == nil {
		return
	}
	if length := b.request.ContentLength; length >= 0 && length <= maxKept {
		_, _ = io.CopyN(io.Discard, &bodyReader{body: b}, length+1) // the next reader gets the error
		return
	}
	if server, ok := b.request.Context().Value(http.ServerContextKey).(*http.Server); ok && server.ReadTimeout > 0 {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(limit + server.ReadTimeout)) // else the old one applies
	}
}

// A bodyReader is the body of one attempt.
type bodyReader struct {
	body   *keptBody
	offset int
	// trailer gets the request's trailers at the end of the body. It may be nil.
	trailer http.Header
}

var errBodyGone = errors.New("the request's body is too large to be sent again")

func (r *bodyReader) Read(buffer []byte) (count int, err error) {
	b := r.body
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch {
	case r.offset < len(b.kept):
		count = copy(buffer, b.kept[r.offset:])
	case r.offset < b.size:
		return 0, errBodyGone
	case b.err == nil:
		count, b.err = b.request.Body.Read(buffer)
		b.size += count
		if !b.exceeded.Load() {
			b.kept = append(b.kept, buffer[:count]...)
			b.exceeded.Store(len(b.kept) > maxKept)
		}
	}
	if r.offset += count; r.offset < b.size {
		return count, nil
	}
	if errors.Is(b.err, io.EOF) && r.trailer != nil {
		maps.Copy(r.trailer, b.request.Trailer)
		r.trailer = nil
	}
	return count, b.err
}

// Close leaves the request's own body open for the next attempt.
func (r *bodyReader) Close() error { return nil }
