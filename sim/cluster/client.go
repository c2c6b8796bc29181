package cluster

import (
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/client/sidetask"
)

// History is everything that a run's clients sent and received, and what the nodes report having
// executed. Its field Operations lists the operations. Its methods Applied and Executed return when
// one first changed data, and when it was last executed.
type History = client.History

// Operation is one command of a client, with all its attempts. It has the fields ID, Client, Args,
// Call, Return, Reply, Outcome and Attempts; see [client.Operation].
type Operation = client.Operation

// Attempt is one transmission of an operation. It has the fields At, Ordinal, Ahead, Harmless,
// Script, Idle and Refusal, and the methods To and Connection; see [client.Attempt].
type Attempt = client.Attempt

// Outcome is what a client knows about its operation.
type Outcome = client.Outcome

const (
	Pending  = client.Pending  // not answered yet
	Answered = client.Answered // the reply is known
	Refused  = client.Refused  // not executed: redirected or refused until the client gave up
	Unknown  = client.Unknown  // sent, but never answered
)

// Style is what a client learns from a redirect. Every style follows redirects, and sends ASKING
// after an ASK.
type Style = client.Style

const (
	StyleGoRedis  = client.StyleGoRedis  // keeps a slot map, which it corrects and reloads on MOVED
	StyleRedisCLI = client.StyleRedisCLI // like redis-cli -c: stays at the node of the last MOVED or ASK
	StyleNaive    = client.StyleNaive    // learns nothing: every command goes to the same node first
)

// ClientPolicy makes a client retry, and reload its slot map, as an application's library does. It
// has the fields Backoff, RetryFor, Retries, ConnectTimeout, ReloadOnFailure and ReloadEvery; see
// [client.Policy].
type ClientPolicy = client.Policy

// CacheStart is a client's initial slot map.
type CacheStart = client.CacheStart

const (
	CacheEmpty = client.CacheEmpty // no entries: the client asks a random node
	CacheRight = client.CacheRight // the correct owners
	CacheWrong = client.CacheWrong // every slot maps to the node after its owner
)

// newClients adds the clients' hosts to the world.
func (c *Cluster) newClients() *client.Group {
	config := &c.Config
	settings := client.Settings{
		Hesitations: config.Hesitations, Heirs: config.Heirs, Askers: config.Askers,
		Scripts: config.Scripts, Functions: config.Functions, UndeclaredKeys: config.UndeclaredKeys, SiblingKeys: config.SiblingKeys,
		Settle: config.Settle, DataLogs: config.AppendFsync != "", SideTasks: sidetask.Parsers,
	}
	configs := make([]client.Config, len(config.Clients))
	for i := range configs {
		configs[i] = client.Config(config.Clients[i])
	}
	operatorsDone := func() bool { return !c.env.InChaos() && c.operators.Idle() }
	return client.NewGroup(c.env, c.aims, settings, configs, operatorsDone)
}
