package member

import (
	"context"
	"io"
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// MaxMetadata is the size limit of a member's metadata, in bytes.
const MaxMetadata = engine.MaxMetadata

// Options configures a member.
type Options struct {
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
	Cluster ClusterID
	// Dir holds the member's identity and raft log. Start requires it,
	// and Boot uses the host's disk instead. A member that has lost its directory joins as a new member. A
	// directory that has been in a cluster never forms another.
	Dir string
	// Metadata is shown to all members, for example the address of your service.
	Metadata string
	// Zone names the member's failure domain, such as a cloud zone or a rack. The cluster spreads its
	// voters over the zones, so that with three or more it survives the loss of any one. A zone has at
	// most 64 letters, digits and characters of ".-_:/". By default each IP address is a domain.
	Zone string
	// Weight is the member's share of the slots under Balance and Leave, relative to the others. It
	// is between 0 and 10,000, and nil stands for 1. With new(0) the member is a gateway: it gets no
	// slots, never forms a cluster, and can call [Member.Acquire] without State to find a key's owner.
	Weight *int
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
	// Balance makes the member claim its share of the slots, including those of failed members. The
	// shares are equal unless Weight is set. Set it on all members. It undoes the effect of Claim and
	// HandOver on the shares.
	Balance bool
	// Lease enables [Member.Holds]. It is how long an owner that is cut off goes on holding its
	// slots, so a slot that moves has no holder for a little longer than that. Each owner commits a
	// raft entry three times in a Lease. The default of 0 means no leases, or 3 seconds with State.
	Lease time.Duration
	// State enables [Member.Acquire], and makes Balance, HandOver and Leave move your service's state
	// with its slots. Set it on all members. One without it takes no slots from those that have it.
	State *State
	// Version is your service's own number for what it understands, such as the formats of
	// [State.Export]. View().LowestVersion() shows when all members have reached one.
	Version uint16
	// ForgetAfter makes the member remove others that have been failed for this long and own no
	// slots. The default of 0 leaves that to [Member.Remove].
	ForgetAfter time.Duration
	// Logger receives changes of the members and their health, failed moves, and what the member
	// waits for. Its handler must not call the member. The default logs nothing.
	Logger *slog.Logger
}

// State is how a member moves your service's state together with its slots. A slot's only copy is
// at its owner. Package replicated keeps several.
//
// The member calls a function for a slot only when every [Member.Acquire] of that slot has been
// released, and never two at once. Calls for different slots may be concurrent. If a function
// returns an error or exceeds Timeout, the member cancels its context, logs the cause and tries
// again later. The slot's owner then serves it again without waiting for an Export that hangs.
//
// If the state is on disk, set Sync. Otherwise Import, Drop and StartEmpty must have synced their
// changes when they return. A crash may interrupt them anywhere, because the member drops a slot
// before it tries again.
//
// A move streams the state, and holds about 1 MiB of it at each end, however large the slot is.
//
// Under [Boot], the functions run within the calls of the [Process] and must not block, so the
// member holds the slots of a move in memory.
type State struct {
	// Export writes a slot's state, and must not change it. It may write nothing for an empty slot.
	Export func(ctx context.Context, slot int, w io.Writer) error
	// Import reads what Export has written, and stores it as the state of a slot that is empty. It
	// is not called if Export has written nothing.
	Import func(ctx context.Context, slot int, r io.Reader) error
	// Drop deletes a slot's state. It must succeed for an empty slot.
	Drop func(ctx context.Context, slot int) error
	// Sync, if not nil, makes durable the changes of all calls of Import, Drop and StartEmpty that
	// have returned, so that those need not sync. Each end of a move calls it once, for up to 256
	// slots, and the slots' requests wait for the call at the new owner. It may run beside requests,
	// the other functions and another Sync.
	Sync func(ctx context.Context) error
	// StartEmpty chooses what happens to the slots of a failed member. If it is nil, they wait until
	// that member returns or another calls Claim. If it is set, Balance gives them to other members,
	// and their state is lost even if the failed member returns.
	//
	// It is called for each slot that this member gets without its state, after Drop and before the
	// first request. It may load the slot from elsewhere. A slot for which a request waits is loaded
	// at once, beside the others.
	StartEmpty func(ctx context.Context, slot int) error
	// InMemory says that the state does not survive a restart. A member that starts with slots then
	// has got them without their state: it calls StartEmpty, and counts them in
	// [Stats.SlotsStartedEmpty]. The member that forms a cluster calls StartEmpty for all slots.
	InMemory bool
	// Timeout is how long a move waits for the requests of its slots, and how long a function may
	// run without reading or writing. The default is 10 seconds.
	Timeout time.Duration
}

func (o *Options) convert() engine.Options {
	options := engine.Options{
		Address: o.Address, Advertise: o.Advertise, Seeds: o.Seeds, Cluster: o.Cluster, Dir: o.Dir,
		Metadata: o.Metadata, Zone: o.Zone, Weight: o.Weight, FailureTimeout: o.FailureTimeout,
		Secret: o.Secret, Insecure: o.Insecure,
		Balance: o.Balance, Lease: o.Lease, Version: o.Version, ForgetAfter: o.ForgetAfter, Logger: o.Logger,
	}
	if s := o.State; s != nil {
		options.State = &engine.State{
			Export: s.Export, Import: s.Import, Drop: s.Drop, Sync: s.Sync,
			StartEmpty: s.StartEmpty, InMemory: s.InMemory, Timeout: s.Timeout,
		}
	}
	return options
}
