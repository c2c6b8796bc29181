package sidetask

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// keylessRead is the side task for workload.InputKeyless.
type keylessRead struct {
	facts.KeylessRead
	client.Side
}

// maxWatchTime limits the time between WATCH and EXEC. It is enough for a failover.
const maxWatchTime = 4 * time.Second

func parseKeylessRead(args []string) (client.SideTask, error) {
	if len(args) < 3 ||
		!slices.ContainsFunc(workload.KeylessReads, func(read []string) bool { return slices.Equal(read, args[2:]) }) {
		return nil, fmt.Errorf("%s takes a key and one of %q", workload.InputKeyless, workload.KeylessReads)
	}
	side := client.Side{Route: args[1], Background: args[2] == "EXEC"}
	return &keylessRead{KeylessRead: facts.KeylessRead{Args: args[2:]}, Side: side}, nil
}

func (k *keylessRead) Start() {
	if k.Args[0] == "EXEC" {
		k.Reserve(k.Target())
		k.Ask(k.watching, "WATCH", k.Route)
		return
	}
	k.UseShared(k.Target())
	if k.Args[0] == "FUNCTION" {
		k.ReviseLibrary()
	}
	k.read()
}

func (k *keylessRead) watching(reply *resp.Value) {
	if reply.IsError() {
		k.answered(reply)
		return
	}
	k.Hold(k.Draw().Duration(0, maxWatchTime), func() {
		k.Send("MULTI")
		k.read()
	})
}

func (k *keylessRead) read() {
	k.Ask(k.answered, k.Args...)
	k.Sent = k.Last()
}

func (k *keylessRead) answered(reply *resp.Value) {
	switch {
	case reply.IsError():
		if !strings.HasPrefix(string(reply.Str), "EXECABORT ") {
			k.ExpectRefusal(reply, k.Args...)
		}
	case k.Args[0] != "EXEC" || reply.Kind != resp.KindNull: // an EXEC that replies nil claims nothing
		k.Env.Facts.KeylessAnswered.Emit(&k.KeylessRead)
	}
	if k.Args[0] == "EXEC" {
		k.Disconnect() // that ends the watch, whatever happened
	}
	k.Finish()
}

func (k *keylessRead) Describe() string {
	return fmt.Sprintf("sends %s to the node that serves %s", strings.Join(k.Args, " "), k.Route)
}
