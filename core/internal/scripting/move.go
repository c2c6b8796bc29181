package scripting

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/script"
)

// Some clients send a script's source once for each connection or pool, and from then on only its
// digest. A client of the primary port therefore takes its scripts along to the next primary.

// maxClientScripts limits the scripts that move with one client.
const maxClientScripts = 128

// noteScript records that a client has sent or run a script. The client may be nil.
func noteScript(c *clients.Client, s *script.Script) {
	if c == nil || !c.Session.PrimaryPort || slices.Contains(c.Scripts, s.Digest) {
		return
	}
	if len(c.Scripts) == maxClientScripts {
		c.Scripts = c.Scripts[1:]
	}
	c.Scripts = append(c.Scripts, s.Digest)
}

// ScriptsOf returns the sources of a client's scripts that the node still has.
func (sr *Runner) ScriptsOf(c *clients.Client) (sources []string) {
	for _, digest := range c.Scripts {
		if s := sr.evalEngine().Peek(digest); s != nil {
			sources = append(sources, s.Source)
		}
	}
	return sources
}

// RestoreScripts keeps the scripts that a client has brought. One that is missing afterwards gets
// NOSCRIPT, as after SCRIPT FLUSH.
func (sr *Runner) RestoreScripts(c *clients.Client, sources [][]byte) {
	if sr.Suspended() { // the engine is in use
		return
	}
	for _, source := range sources {
		if s, err := sr.evalEngine().Add(string(source), false); err == nil {
			noteScript(c, s)
		}
	}
}
