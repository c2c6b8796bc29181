package batch

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
)

// knownRequests caches the prefixes of recent requests with keys, indexed by digest. A request's
// prefix determines its command and key positions, so a hit saves both lookups.
type knownRequests [1 << resp.DigestBits]knownRequest

// knownRequest is a request prefix with its command and key positions.
type knownRequest struct {
	resp.Opening
	spec *command.Spec
	keys command.KeyRange
}

// find returns the cached prefix with which input begins, or nil.
func (o *knownRequests) find(input []byte) *knownRequest {
	digest, ok := resp.Digest(input)
	if !ok {
		return nil
	}
	if k := &o[digest]; k.Begins(input) {
		return k
	}
	return nil
}

// learn caches a request's prefix if its first argument is a key, and therefore not a subcommand.
// The positions of the other keys must not depend on the bytes after the prefix.
func (o *knownRequests) learn(request []byte, spec *command.Spec, keys command.KeyRange) {
	routed := keys.Count > 0 && spec != clients.Sunsubscribe
	if !routed || keys.First != 1 || keys.Gap != 0 || spec.OptionKeys != nil {
		return
	}
	if opening, ok := resp.NewOpening(request); ok {
		digest, _ := resp.Digest(request)
		o[digest] = knownRequest{opening, spec, keys}
	}
}
