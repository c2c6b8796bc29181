package client

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// inputGrant adds a key pattern to a user through the primary port, and then reads the user's
// patterns. All clients change the same user:
//
//	1.5s input client-1 grant k7
const inputGrant = "grant"

// grant is the side task for inputGrant.
type grant struct {
	facts.Grant
	client int
	conn   *connection
}

func parseGrant(args []string) (sideTask, error) {
	if len(args) != 2 {
		return nil, errors.New("grant takes a key pattern")
	}
	return &grant{Grant: facts.Grant{Pattern: "~" + args[1]}}, nil
}

func (g *grant) routingKey() string { return "" }

func (g *grant) next(c *client, t *task) {
	// Only standalone mode has a primary port, and nothing is shared during an upgrade.
	if c.gate == nil || c.env.Facts.HeldFormat != 0 {
		c.endSideTask(t, nil)
		return
	}
	g.client = c.number
	g.SentAt = c.env.Now()
	g.conn = c.exclusiveConnection(balancer)
	g.conn.inUse = true
	g.conn.write(c, c.encode("ACL", "SETUSER", "granted", g.Pattern), t)
}

func (g *grant) answered(c *client, t *task, reply *resp.Value) {
	switch {
	case reply.Kind == resp.KindError:
		c.endSideTask(t, g.conn)
	case g.By == nil:
		g.By = g.conn.log.By
		g.In = g.By.State()
		g.AnsweredAt = c.env.Now()
		g.conn.write(c, c.encode("ACL", "GETUSER", "granted"), t)
	default:
		g.Read = true
		for i := 0; i+1 < len(reply.Array); i += 2 {
			if string(reply.Array[i].Str) == "keys" {
				g.Patterns = strings.Fields(string(reply.Array[i+1].Str))
			}
		}
		c.endSideTask(t, g.conn)
	}
}

func (g *grant) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (g *grant) describe() string {
	return fmt.Sprintf("%s grants %s → acknowledged: %t, then %q", clientName(g.client), g.Pattern, g.By != nil, g.Patterns)
}
