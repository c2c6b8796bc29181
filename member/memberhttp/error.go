package memberhttp

import (
	"context"
	"errors"
	"net/http"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/replicated"
)

// Error replies to a request whose call of [replicated.Member.Write] or [replicated.Member.Read] has
// failed. The caller must have written nothing to w, and must return next.
//
// The reply is 502 if the outcome is unknown, 413 if the entry is too large, and otherwise 503. But
// if the key has got another owner meanwhile, the [Handler] forwards the whole request there. So do
// not call Error after an earlier Write of the same request has succeeded, unless that may be
// repeated.
func Error(w http.ResponseWriter, r *http.Request, err error) {
	x, inHandler := r.Context().Value(exchangeKey{}).(*exchange)
	_, elsewhere := errors.AsType[*member.NotOwnerError](err)
	switch {
	case errors.Is(err, member.ErrUnknown):
		http.Error(w, err.Error(), http.StatusBadGateway)
	case errors.Is(err, replicated.ErrEntryTooLarge):
		http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
	case inHandler && (elsewhere || errors.Is(err, member.ErrNotRunning)):
		x.refusal = err
	default:
		unavailable(w, err)
	}
}

// exchangeKey is the key of the *exchange in the context of a request to Next.
type exchangeKey struct{}

// serveReplicated passes the request to Next at the primary. It returns why this member is not
// that, or the error that Next has left to the Handler.
func (x *exchange) serveReplicated(ctx context.Context) error {
	if err := x.Replicated.CheckOwner(x.slot); err != nil {
		return err
	}
	x.keepBody()
	x.refusal = nil
	x.Next.ServeHTTP(x.w, x.requestForNext().WithContext(context.WithValue(ctx, exchangeKey{}, x)))
	return x.refusal
}
