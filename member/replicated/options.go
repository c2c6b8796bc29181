package replicated

import (
	"cmp"
	"context"
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/internal/engine"
)

// Options configures a member whose slots have states of type T. [Start] requires Address and Dir.
type Options[T any] struct {
	// Address is the host and port on which the member listens, for both TCP and UDP. With an empty
	// host, as in ":7946", it listens on all interfaces. Port 0 selects a free port. Start resolves
	// a host name once, and Boot uses only the port.
	Address string
	// Advertise is the host and port at which the other members reach this one, if that is not
	// Address, as behind NAT. An empty host or port 0 stands for that of Address. A member that
	// listens on all interfaces and advertises no host uses the one that its peers see. Start
	// resolves a host name once.
	Advertise string
	// Seeds are the addresses of other members. A new member joins the first cluster that it finds
	// there. If all seeds answer and none has a cluster, they form one together, so all members may
	// be given the same list. Without seeds, a new member forms a cluster of its own. Start
	// resolves host names every few seconds, and each address of a name is a seed.
	Seeds []string
	// Cluster, if not empty, is the only cluster that the member joins, and the member never forms
	// one. Set it to View().Cluster once the cluster exists: a member that has lost its directory
	// and can reach no other cannot tell by itself that it is not the first.
	Cluster member.ClusterID
	// Dir holds the member's identity, its raft log and its shard's state. Boot uses the host's disk
	// instead. A member that has lost its directory joins as a new member. A directory that has been
	// in a cluster never forms another.
	Dir string
	// Metadata is shown to all members, for example the address of your service.
	Metadata string
	// Zone names the member's failure domain, such as a cloud zone or a rack. The cluster spreads its
	// voters over the zones, so that with three or more it survives the loss of any one. A zone has at
	// most 64 letters, digits and characters of ".-_:/". By default each IP address is a domain.
	// A shard spreads over the zones, and then over the IP addresses in them.
	Zone string
	// FailureTimeout is roughly how long a member must be silent to be declared failed. The default
	// is 6 seconds.
	FailureTimeout time.Duration
	// Secret, of at least 16 bytes, encrypts and authenticates the members' traffic. It is required
	// if other hosts can reach the member, unless Insecure is set or Boot runs on a simulated host.
	//
	// It may be two secrets with a space between them: the member sends with the first, and accepts both.
	// To change it, roll the members three times, with "OLD NEW", "NEW OLD" and "NEW". To add one, use the
	// word "none" for OLD, which needs Insecure.
	Secret string
	// Insecure lets other hosts reach a member without a secret. Any of them can then take or change all state.
	Insecure bool

	// Replicas, from 1 to 15, is the number of members that keep a copy of a shard's state besides its
	// primary. The default is 2. A write needs two members of its shard, unless Replicas is 1. It counts
	// only at the member that forms the cluster. [Member.SetReplicas] changes the number afterwards.
	Replicas int
	// Volatile says that the state may be lost. The members then keep it only in memory, so a shard
	// loses it if all its in-sync members stop. A volatile cluster becomes durable once all members have
	// restarted without it, which View().Durable() reports. A durable one refuses a member that sets it.
	Volatile bool
	// Gateway keeps all state away from the member, which only finds the owners of keys and may be a
	// voter. It never forms a cluster. A member that restarts as a gateway gives its place to a spare.
	Gateway bool
	// Load, if not nil, fills in the state of a slot that has none. The member that forms a cluster calls
	// it for every slot, and so does a primary whose shard has lost its state. The replicas get the result.
	// Give it to all members: if one without it takes over from the founder, the slots that are not loaded yet wait.
	// Calls for different slots may be concurrent. After an error the slot waits, and Load is called again.
	Load func(ctx context.Context, slot int, state *T) error
	// Timeout is how long Export, Import and Load may run without reading or writing. The default is
	// 10 seconds.
	Timeout time.Duration

	// Version is your service's own number for what it understands, such as the kinds of entries.
	// View().LowestVersion() shows when all members have reached one. Once a shard is written to after
	// that, a member with a lower Version stops with an error instead of taking its state.
	Version uint16
	// AcceptDivergence lets the member serve a state although Apply has given other results than when the
	// entries were written. It is a last resort for when no member has the right state. Remove it once the primary
	// has logged a rewrite of its data log, and all members are in sync.
	AcceptDivergence bool
	// ForgetAfter makes the member remove others that have been failed for this long and are not in sync in
	// a shard with slots. The default of 0 leaves that to [Member.Remove].
	ForgetAfter time.Duration
	// Logger receives changes of the members and their health, failed moves, and what the member
	// waits for. Its handler must not call the member. The default logs nothing.
	Logger *slog.Logger
}

const defaultReplicas = 2

// convert returns the engine's options for a member that keeps its states in a table.
func convert[T any, P State[T]](o *Options[T], states *table[T]) engine.Options {
	options := engine.Options{
		Address: o.Address, Advertise: o.Advertise, Seeds: o.Seeds, Cluster: o.Cluster, Dir: o.Dir,
		Metadata: o.Metadata, Zone: o.Zone, FailureTimeout: o.FailureTimeout, Secret: o.Secret, Insecure: o.Insecure,
		Replicas: cmp.Or(o.Replicas, defaultReplicas), Durable: !o.Volatile,
		Version: o.Version, AcceptDivergence: o.AcceptDivergence, ForgetAfter: o.ForgetAfter, Logger: o.Logger,
	}
	if o.Gateway {
		options.Weight = new(0)
	}
	options.State = (&service[T, P]{states: states, load: o.Load}).functions()
	options.State.Timeout = o.Timeout
	return options
}
