package sidetask

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// inputGrant adds a key pattern to a user through the primary port, and then reads the user's
// patterns. In cluster mode it asks any member, and first shares the users. All clients change the same user:
//
//	1.5s input client-1 grant k7
const inputGrant = "grant"

// grant is the side task for inputGrant.
type grant struct {
	facts.Grant
	client.Side
}

func parseGrant(args []string) (client.SideTask, error) {
	if len(args) != 2 {
		return nil, errors.New("grant takes a key pattern")
	}
	return &grant{Grant: facts.Grant{Pattern: "~" + args[1]}}, nil
}

func (g *grant) Start() {
	if g.Env.Standalone() {
		g.Reserve(client.Balancer)
		g.send()
		return
	}
	g.Reserve(g.AnyMember())
	g.Ask(g.shared, "CLUSTER", "SHARED", "ADD", "users")
}

func (g *grant) shared(reply *resp.Value) {
	if reply.IsError() {
		g.Close()
		return
	}
	g.send()
}

func (g *grant) send() {
	g.SentAt = g.Env.Now()
	g.Ask(g.granted, "ACL", "SETUSER", "granted", g.Pattern)
}

func (g *grant) granted(reply *resp.Value) {
	if reply.IsError() {
		g.Close()
		return
	}
	if !g.Env.Facts.Unchecked { // otherwise nobody observes which node has answered
		g.By = g.Last().Log.By
		g.In = g.By.State()
	}
	g.AnsweredAt = g.Env.Now()
	g.Ask(g.readBack, "ACL", "GETUSER", "granted")
}

func (g *grant) readBack(reply *resp.Value) {
	g.Read = !reply.IsError()
	for i := 0; i+1 < len(reply.Array); i += 2 {
		if string(reply.Array[i].Str) == "keys" {
			g.Patterns = strings.Fields(string(reply.Array[i+1].Str))
		}
	}
	g.Close()
}

func (g *grant) Record(h *facts.History) { h.Grants = append(h.Grants, &g.Grant) }

func (g *grant) Describe() string {
	return fmt.Sprintf("grants %s → acknowledged: %t, then %q", g.Pattern, g.By != nil, g.Patterns)
}
