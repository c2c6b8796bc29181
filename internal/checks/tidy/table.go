package tidy

import (
	_ "embed"
	"path"
	"slices"
	"strings"
)

// row lists what a package, or a tree of packages, may import besides the standard library.
type row struct {
	packages string   // a directory, or "dir/**" for it and all directories below it
	ours     []string // packages of this module, in the same notation
	others   []string // import paths in other modules, including their subpackages
}

// dependencies is the import graph that the design allows. A package may import only packages that
// are listed before it. The first row that matches a package applies.
var dependencies = []row{
	// Basic types.
	{packages: "core/slots", others: []string{"github.com/sigurn/crc16"}},
	{packages: "core/internal/preempt"},
	{packages: "core/internal/tally"},
	{packages: "core/internal/commandtest"},
	{packages: "core/wire", ours: []string{"core/internal/preempt"}},
	{packages: "core/resp", ours: []string{"core/internal/preempt"}},
	{packages: "core/redirect"},
	{packages: "core/internal/errorreply"},
	{packages: "core/random"},
	{packages: "core/marks"},
	{packages: "core/points"},
	{packages: "internal/ratelimit"},
	{packages: "core/step", ours: []string{"core/points", "core/wire", "internal/ratelimit"}},
	{packages: "internal/assert"},
	{packages: "core/lua"},

	// State.
	{packages: "core/internal/slotmap", ours: []string{"core/slots", "core/wire"}},
	{packages: "core/topology", ours: []string{"core/internal/slotmap", "core/slots", "core/wire", "core/resp"}},
	{packages: "internal/planner", ours: []string{"core/slots", "core/step", "core/topology", "core/wire"}},
	{packages: "core/internal/library", ours: []string{"core/resp"}},
	{packages: "core/internal/decimal"},
	{packages: "core/internal/listpack"},
	{packages: "core/keyspace", ours: []string{
		"core/internal/decimal", "core/internal/library", "core/internal/slotmap", "core/internal/preempt",
		"core/internal/listpack", "core/slots", "core/wire", "core/random", "core/marks", "core/points",
	}},
	{packages: "core/internal/slotlock", ours: []string{"core/keyspace", "core/slots"}},
	{packages: "core/internal/fragments", ours: []string{"core/keyspace", "core/slots"}},
	{packages: "core/rdb", ours: []string{
		"core/internal/decimal", "core/internal/library", "core/internal/listpack", "core/keyspace", "core/slots",
	}},
	{packages: "core/acl"},
	{packages: "core/internal/ordered"},
	{packages: "core/internal/slotload", ours: []string{"core/slots"}},
	{packages: "core/session", ours: []string{"core/internal/ordered", "core/resp", "core/acl", "core/slots"}},
	{packages: "core/settings", ours: []string{"core/keyspace", "core/session", "core/topology"}},
	{packages: "core/command", ours: []string{
		"core/internal/errorreply", "core/internal/slotload", "core/internal/slotlock",
		"core/acl", "core/keyspace", "core/rdb", "core/topology", "core/session", "core/settings", "core/slots", "core/resp", "core/redirect", "core/step",
		"core/wire", "core/random", "core/marks"}, others: []string{"github.com/zeebo/xxh3"}},

	// Protocols. They do not import each other, except that membership combines consensus and
	// gossip. core combines all of them.
	{packages: "core/gossip", ours: []string{"core/wire", "core/random", "core/marks"}},
	{packages: "core/consensus", ours: []string{"core/wire", "core/random", "internal/assert"},
		others: []string{raft, "google.golang.org/protobuf"}},
	{packages: "core/membership", ours: []string{
		"core/consensus", "core/gossip", "core/internal/errorreply", "core/settings", "core/topology", "core/step",
		"core/slots", "core/wire", "core/random", "core/marks", "core/points", "internal/assert",
	}},
	{packages: "internal/hearing", ours: []string{"core/step", "core/wire"}},
	{packages: "core/internal/health", ours: []string{"internal/hearing", "core/topology", "core/wire"}},
	{packages: "core/replication", ours: []string{
		"core/internal/health", "internal/hearing", "core/marks", "core/points", "core/topology", "core/step", "core/wire",
		"internal/assert",
	}},
	{packages: "internal/shardhost", ours: []string{
		"core/membership", "core/replication", "core/settings", "core/step", "core/topology", "core/wire", "internal/hearing",
	}},
	{packages: "core/migration", ours: []string{
		"core/internal/preempt", "core/keyspace", "core/topology", "core/step", "core/slots", "core/wire", "core/marks", "core/points",
		"internal/assert",
	}},
	{packages: "core/shard", ours: []string{
		"core/internal/fragments", "core/internal/preempt", "core/keyspace", "core/step", "core/slots", "core/wire", "internal/assert",
	}},
	{packages: "core/script", ours: []string{"core/internal/library", "core/lua", "core/resp"}},
	{packages: "core/replies", ours: []string{
		"core/internal/preempt", "core/internal/tally", "core/resp", "core/session", "core/step", "core/marks",
	}},

	// The components of core.Node. Each may import the packages above, and the listed components.
	{packages: "core/internal/env", ours: component()},
	{packages: "core/internal/waits", ours: component("env")},
	{packages: "core/internal/clients", ours: component("env", "waits")},
	{packages: "core/internal/eviction", ours: component("env", "clients")},
	{packages: "core/internal/export", ours: component("env", "clients")},
	{packages: "core/internal/ownership", ours: component("env")},
	{packages: "core/internal/publish", ours: component("env", "decimal", "slotload")},
	{packages: "core/internal/roles", ours: component("env")},
	{packages: "core/internal/stopwatch", ours: component("env", "slotload")},
	{packages: "core/internal/store", ours: append(component("env", "fragments", "ownership"), "internal/assert", "internal/shardhost")},
	{packages: "core/internal/batch", ours: component("env", "clients")},
	{packages: "core/internal/blocking", ours: component("env", "clients", "stopwatch")},
	{packages: "core/internal/save", ours: component("env", "clients", "store")},
	{packages: "core/internal/scripting", ours: component("env", "clients", "library", "store")},
	{packages: "core/internal/placement", ours: append(component("env", "store", "eviction"), "internal/planner")},
	{packages: "core/internal/info", ours: component(
		"env", "batch", "blocking", "clients", "eviction", "export", "placement", "save", "scripting", "slotlock", "store", "waits")},
	{packages: "core/internal/propose", ours: component("env", "clients", "ownership", "scripting", "store")},
	{packages: "core/internal/shared", ours: component("env", "clients", "propose", "scripting")},
	{packages: "core/internal/reshard", ours: component("env", "clients", "ownership", "propose", "roles", "scripting", "store")},
	{packages: "core", ours: []string{"core/**", "internal/shardhost"}},

	// Storage and transport interfaces, and their implementations.
	{packages: "storage"},
	{packages: "storage/disk", ours: []string{"storage"}, others: []string{"golang.org/x/sys"}},
	{packages: "storage/disksim", ours: []string{"storage", "core/random"}},
	{packages: "storage/storagetest", ours: []string{"storage"}}, // conformance tests
	{packages: "transport"},
	{packages: "transport/netsim", ours: []string{"transport", "core/random"}},
	{packages: "transport/udp", ours: []string{"transport"}, others: []string{"golang.org/x/sys"}},
	{packages: "transport/seal", ours: []string{"transport"}},
	{packages: "transport/transporttest", ours: []string{"transport"}}, // conformance tests

	// The simulator. sim works with any protocol, so it imports none; sim/cluster connects it to
	// core.
	{packages: "linearizability/checker", others: []string{"github.com/anishathalye/porcupine"}},
	{packages: "linearizability/redis", ours: []string{"linearizability/checker"}},
	{packages: "linearizability", ours: []string{"linearizability/checker", "linearizability/redis"}},
	{packages: "internal/spelling"},
	{packages: "internal/watchdog"},
	{packages: "sim", ours: []string{
		"internal/spelling", "internal/watchdog", "core/random", "storage", "storage/disksim", "transport", "transport/netsim"}},
	{packages: "sim/shrink", ours: []string{"sim"}},
	{packages: "internal/story/timeline"},
	{packages: "sim/view", ours: []string{"internal/story/timeline", "sim", "transport", "transport/netsim"}},
	{packages: "sim/message", ours: []string{"sim", "transport"}},
	{packages: "internal/story", ours: []string{
		"internal/story/timeline", "sim", "sim/view", "storage", "storage/disksim", "transport", "transport/netsim"}},
	{packages: "sim/internal/models", ours: []string{"linearizability/checker"}},
	{packages: "sim/history", ours: []string{"sim", "sim/internal/models", "sim/view", "linearizability/checker"}},
	{packages: "sim/live", ours: []string{"sim", "sim/view"}},
	{packages: "sim/sweep", ours: []string{"core/random"}},
	{packages: "sim/parallel"},
	{packages: "internal/textfile", others: []string{"golang.org/x/text"}},
	{packages: "internal/search", ours: []string{
		"internal/story", "internal/textfile", "internal/watchdog", "sim", "sim/parallel", "sim/shrink", "sim/sweep", "sim/view"},
		others: []string{"al.essio.dev/pkg/shellescape"}},
	{packages: "internal/search/searchtest", ours: []string{"internal/search", "sim", "sim/parallel", "sim/shrink", "sim/sweep"}},
	// The specification imports no protocol, so that the product cannot excuse itself.
	{packages: "sim/internal/spec", ours: []string{"core/slots", "sim"}},
	{packages: "sim/simtest", ours: []string{"sim", "internal/search/**", "internal/watchdog", "sim/shrink", "sim/sweep"}},
	{packages: "sim/goroutines/internal/emberabi"},
	{packages: "sim/goroutines/internal/schedule", ours: []string{"core/random", "sim", "sim/goroutines/internal/emberabi", "sim/shrink"}},
	{packages: "sim/goroutines/internal/suite"},
	{packages: "sim/goroutines/internal/antithesis"},
	{packages: "sim/goroutines/internal/stacks", ours: []string{"sim", "sim/goroutines/internal/emberabi"}},
	{packages: "sim/goroutines/internal/caller", ours: []string{"sim/goroutines/internal/emberabi"}, others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/files", ours: []string{
		"core/random", "sim", "sim/goroutines/internal/caller", "storage", "storage/disksim"}, others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/poll", ours: []string{"sim/goroutines/internal/caller", "sim/goroutines/internal/emberabi"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/sockets", ours: []string{
		"sim", "sim/goroutines/internal/caller", "sim/goroutines/internal/poll", "transport", "transport/netsim"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/tlsserver"},
	{packages: "sim/goroutines/internal/wire", ours: []string{"internal/story"}},
	{packages: "sim/goroutines/internal/postgres", ours: []string{
		"internal/story", "sim/goroutines/internal/tlsserver",
		"core/random", "sim", "internal/search", "sim/view", "transport", "transport/netsim"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/kernel", ours: []string{
		"sim/goroutines/internal/caller", "sim/goroutines/internal/files", "sim/goroutines/internal/poll",
		"sim/goroutines/internal/sockets", "sim/goroutines/internal/stacks", "sim/goroutines/internal/emberabi",
		"sim/goroutines/internal/schedule", "core/random", "sim", "transport"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/overlay", ours: []string{"sim/goroutines/internal/emberabi", "sim/goroutines/internal/kernel"}},
	{packages: "sim/goroutines/gotest", ours: []string{
		"core/random", "sim", "sim/goroutines/internal/**", "internal/search", "internal/textfile", "sim/shrink", "sim/sweep",
		"transport/netsim"}},
	{packages: "sim/goroutines", ours: []string{
		"core/random", "linearizability/checker", "sim", "sim/goroutines/internal/**", "sim/history", "internal/search/**",
		"internal/story/**", "sim/internal/models", "sim/shrink", "sim/simtest", "sim/view", "transport"}},
	{packages: "internal/dumplog", ours: []string{"core/**"}},
	{packages: "internal/logdriver", ours: []string{"core/settings", "core/step", "internal/assert", "storage"}},
	{packages: "sim/cluster/internal/model", ours: []string{"core/keyspace", "core/slots", "core/wire", "linearizability", "linearizability/redis"}},
	{packages: "sim/cluster/internal/ancestry", ours: []string{"core/replication"}},
	{packages: "sim/cluster/internal/mirror", ours: []string{"core/keyspace", "core/replication", "core/shard", "core/slots"}},
	{packages: "sim/cluster/internal/tap", ours: []string{"core/replication", "core/resp", "core/slots", "core/topology", "core/wire"}},
	{packages: "sim/cluster/internal/respconn", ours: []string{"core/resp", "linearizability", "transport"}},
	{packages: "sim/cluster/internal/compose", ours: []string{
		"core/command", "core/keyspace", "core/random", "core/rdb", "core/resp", "core/session", "core/settings", "core/slots",
		"linearizability", "sim/cluster/internal/model", "sim/cluster/internal/respconn"}},
	{packages: "sim/cluster/internal/workload", ours: []string{
		"sim", "core/random", "core/settings", "core/slots", "linearizability",
		"sim/cluster/internal/compose", "sim/cluster/internal/model"}},
	// The checks and the actors of sim/cluster meet only in facts. Of the checks, sim/cluster may
	// import nothing but the package that subscribes them.
	{packages: "sim/cluster/internal/facts/**", ours: []string{
		"core/**", "linearizability", "sim", "sim/internal/spec", "transport/netsim",
		"sim/cluster/internal/facts", "sim/cluster/internal/compose", "sim/cluster/internal/model"}},
	{packages: "sim/cluster/internal/expectation", ours: []string{
		"core/**", "sim", "sim/internal/spec", "storage", "sim/cluster/internal/facts"}},
	{packages: "sim/cluster/internal/service", ours: []string{"core/slots", "core/topology", "sim", "sim/cluster/internal/facts"}},
	{packages: "sim/cluster/internal/layout", ours: []string{"core/**", "sim", "transport"}},
	{packages: "sim/cluster/internal/env", ours: []string{
		"core/**", "sim", "sim/internal/spec",
		"sim/cluster/internal/expectation", "sim/cluster/internal/facts", "sim/cluster/internal/layout"}},
	{packages: "sim/cluster/internal/report", ours: actor("sim/cluster/internal/tap", "sim/view")},
	{packages: "sim/cluster/internal/aim", ours: actor()},
	// The actors do not import each other.
	{packages: "sim/cluster/internal/node", ours: actor(
		"sim/view", "storage", "storage/disksim", "transport/seal", "internal/dumplog",
		"internal/logdriver", "sim/cluster/internal/report", "sim/cluster/internal/tap")},
	{packages: "sim/cluster/internal/client", ours: actor(
		"sim/view", "sim/cluster/internal/aim", "sim/cluster/internal/compose", "sim/cluster/internal/model",
		"sim/cluster/internal/report", "sim/cluster/internal/workload", "transport/netsim")},
	{packages: "sim/cluster/internal/client/sidetask", ours: actor(
		"sim/cluster/internal/client", "sim/cluster/internal/compose", "sim/cluster/internal/model", "sim/cluster/internal/workload")},
	{packages: "sim/cluster/internal/operator", ours: actor("sim/view", "sim/cluster/internal/aim", "sim/cluster/internal/report")},
	{packages: "sim/cluster/internal/drill", ours: actor("internal/logdriver", "sim/cluster/internal/report")},
	// A check imports no other, except for the two that keep accounts.
	{packages: "sim/cluster/internal/check/**", ours: []string{
		"core/**", "linearizability", "sim", "sim/internal/spec", "sim/cluster/internal/facts",
		"sim/cluster/internal/check/monitor", "sim/cluster/internal/check/history", "sim/cluster/internal/expectation",
		"sim/cluster/internal/ancestry", "sim/cluster/internal/compose", "sim/cluster/internal/mirror", "sim/cluster/internal/model",
		"sim/cluster/internal/service", "sim/cluster/internal/tap", "sim/cluster/internal/workload"}},
	{packages: "sim/cluster/internal/check", ours: []string{
		"sim/cluster/internal/facts", "sim/cluster/internal/expectation", "sim/cluster/internal/check/**"}},
	{packages: "sim/cluster/bare", ours: actor("sim/cluster/internal/node")},
	{packages: "sim/cluster", ours: []string{
		"sim/cluster/internal/check", "sim/cluster/internal/facts", "sim/cluster/internal/compose", "sim/cluster/internal/model",
		"sim/cluster/internal/workload", "sim/cluster/internal/expectation", "sim/internal/spec",
		"sim/cluster/internal/env", "sim/cluster/internal/layout", "sim/cluster/internal/report", "sim/cluster/internal/respconn",
		"sim/cluster/internal/aim", "sim/cluster/internal/node", "sim/cluster/internal/client/**",
		"sim/cluster/internal/operator", "sim/cluster/internal/drill", "sim/cluster/internal/service",
		"internal/spelling", "internal/story", "sim", "sim/shrink", "sim/view", "core/**", "transport/netsim", "linearizability"}},
	{packages: "sim/scenarios/internal/detection", ours: []string{"sim", "core/gossip", "core/random", "core/wire", "transport"}},
	{packages: "sim/scenarios", ours: []string{
		"sim", "sim/cluster", "sim/internal/spec", "sim/scenarios/internal/detection", "internal/spelling",
		"core/marks", "core/points", "core/random", "core/slots", "core/topology", "core/wire", "transport"}},

	// Shared by all programs.
	{packages: "internal/version"},

	// The simulator's command line. It uses neither the real storage nor the real transport.
	{packages: "internal/simcommand", ours: []string{
		"sim", "sim/live", "sim/parallel", "sim/shrink", "sim/sweep", "sim/view",
		"internal/search", "internal/story", "internal/textfile", "internal/version", "internal/watchdog"},
		others: []string{"github.com/alecthomas/kong", "github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "sim/program", ours: []string{
		"sim", "sim/shrink", "sim/view", "internal/search", "internal/simcommand", "internal/spelling", "internal/story"}},

	// Runs a simulated protocol on real sockets and disks.
	{packages: "process", ours: []string{"core/random", "sim", "storage", "storage/disk", "transport", "transport/udp"}},

	{packages: "internal/busy", ours: []string{"internal/shardhost", "storage"}},

	// Membership and slot ownership for other services. It needs neither the commands nor the
	// simulator's tools. It imports sim because a member is a sim.Process, on real sockets too.
	{packages: "member", ours: []string{
		"core/gossip", "core/membership", "core/random", "core/replication", "core/settings", "core/slots", "core/step",
		"core/topology", "core/wire", "internal/busy", "internal/logdriver", "internal/planner", "internal/shardhost",
		"process", "sim", "storage", "storage/disk", "transport", "transport/seal", "transport/udp",
	}},
	{packages: "member/memberhttp", ours: []string{"member"}},

	{packages: "sim/internal/variants", ours: []string{"core/random", "sim"}},
	// Builds and runs the simulator with planted bugs, so it does not import it.
	{packages: "sim/mutants", ours: []string{"sim", "sim/internal/variants", "sim/sweep"}, others: []string{"github.com/alecthomas/kong"}},

	// A real node. internal/server changes no process-wide state; internal/daemon does.
	{packages: "internal/oserror", ours: []string{"storage"}},
	{packages: "internal/aof", ours: []string{"core/**"}, others: []string{"golang.org/x/sys"}},
	{packages: "internal/respclient", ours: []string{"core/resp", "core/slots"}},
	{packages: "internal/testing/freeport"},
	{packages: "internal/testing/testcert"},
	{packages: "internal/testing/longtest"},
	{packages: "internal/server/servertest", ours: []string{
		"core/random", "core/redirect", "core/resp", "storage", "storage/disk", "storage/disksim",
		"internal/testing/freeport", "internal/respclient", "internal/testing/testcert"}},
	{packages: "internal/server/config", ours: []string{"core/**", "internal/oserror", "internal/spelling", "internal/textfile"}},
	{packages: "internal/server/logging", ours: []string{"core", "internal/ratelimit"}},
	{packages: "internal/server/wal", ours: []string{"core/**", "storage", "internal/logdriver", "internal/oserror"}},
	{packages: "internal/server/clientio", ours: []string{"core", "core/settings", "internal/server/config"},
		others: []string{"golang.org/x/sys"}},
	{packages: "internal/server/relay", ours: []string{"core/wire", "internal/server/clientio"}},
	{packages: "internal/bootstrap", ours: []string{"core/**", "storage", "storage/disk", "internal/respclient", "internal/server/wal"}},
	{packages: "internal/server/nodedir", ours: []string{
		"core/**", "storage", "storage/disk", "internal/aof", "internal/bootstrap", "internal/dumplog",
		"internal/server/config", "internal/server/wal"}, others: []string{"golang.org/x/sys"}},
	{packages: "internal/server", ours: []string{
		"core/**", "storage", "transport", "transport/seal", "transport/udp", "internal/aof", "internal/oserror", "internal/respclient",
		"internal/dumplog", "internal/server/clientio", "internal/server/config", "internal/server/logging", "internal/server/relay",
		"internal/bootstrap", "internal/busy", "internal/logdriver", "internal/server/nodedir", "internal/server/wal", "internal/textfile"},
		others: []string{"golang.org/x/sys"}},
	{packages: "internal/testing/nodetest", ours: []string{
		"core/topology", "core/wire", "internal/bootstrap", "internal/respclient", "internal/server/config", "internal/server/servertest",
		"internal/testing/longtest"}},
	{packages: "internal/embedded", ours: []string{"core/settings", "core/topology", "internal/server", "internal/server/config"}},
	{packages: ".", ours: []string{"core/redirect", "core/slots", "core/topology", "core/wire", "internal/embedded"}},
	{packages: "embertest", ours: []string{
		"core/**", "sim", "sim/cluster/bare", "sim/goroutines", "sim/shrink", "sim/sweep", "sim/view", "transport", "transport/netsim",
		"internal/bootstrap", "internal/embedded", "internal/respclient", "internal/search/**", "internal/server/config",
		"internal/story/timeline"}},
	{packages: "internal/daemon", ours: []string{
		"core", "core/command", "core/settings", "internal/server", "internal/server/config", "internal/server/logging", "internal/version"},
		others: []string{"github.com/prometheus/client_golang", "golang.org/x/sys"}},
	{packages: "internal/tools/connect", ours: []string{"internal/respclient", "internal/server/config", "internal/textfile"}},
	{packages: "internal/tools/client", ours: []string{
		"core/command", "core/redirect", "core/resp", "internal/oserror", "internal/respclient", "internal/textfile",
		"internal/tools/connect"},
		others: []string{"golang.org/x/term"}},
	{packages: "internal/tools/subcommand", ours: []string{"internal/server/logging"}, others: []string{"github.com/alecthomas/kong"}},
	{packages: "internal/tools/progress", others: []string{"github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "internal/tools/remote", ours: []string{"core/resp", "core/slots", "internal/respclient", "internal/tools/connect"}},
	{packages: "internal/tools/survey", ours: []string{
		"core/resp", "core/settings", "core/slots", "core/topology", "internal/respclient", "internal/tools/remote"}},
	{packages: "internal/tools/survey/surveytest", ours: []string{"internal/tools/survey"}},
	{packages: "internal/tools/status", ours: []string{
		"core/command", "core/slots", "core/topology", "internal/tools/progress", "internal/tools/remote", "internal/tools/subcommand",
		"internal/tools/survey"}},
	{packages: "internal/tools/directory", ours: []string{
		"core/**", "storage", "storage/disk", "internal/server/wal", "internal/tools/progress", "internal/tools/subcommand"}},
	{packages: "internal/tools/backup", ours: []string{
		"core/**", "internal/respclient", "internal/tools/directory", "internal/tools/progress", "internal/tools/remote",
		"internal/tools/subcommand", "internal/tools/survey"}},
	{packages: "internal/tools/reshard", ours: []string{
		"core/resp", "core/slots", "core/topology", "internal/respclient", "internal/tools/remote", "internal/tools/subcommand",
		"core/command", "core/settings", "core/wire", "internal/planner", "internal/tools/survey"},
		others: []string{"github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "internal/tools/rediscli", ours: []string{
		"core", "core/slots", "internal/respclient", "internal/server/logging", "internal/version", "internal/tools/client",
		"internal/tools/remote", "internal/tools/subcommand"},
		others: []string{"github.com/alecthomas/kong"}},
	{packages: "internal/tools/dev", ours: []string{
		"core/settings", "core/topology", "internal/bootstrap", "internal/respclient", "internal/server/config",
		"internal/tools/subcommand"}},
	{packages: "internal/tools"}, // tests

	// Commands and tools.
	{packages: "internal/simfile", ours: []string{
		"sim", "sim/cluster", "internal/spelling", "internal/server/config", "core/random", "core/settings", "core/slots",
		"core/topology"}},
	{packages: "sim/scenarios/record"},
	{packages: "cmd/embersim", ours: []string{
		"sim", "sim/cluster", "sim/goroutines/gotest", "sim/scenarios", "sim/shrink", "sim/sweep", "core", "core/marks",
		"sim/parallel", "internal/simfile",
		"internal/search", "internal/simcommand", "internal/story", "linearizability"}},
	{packages: "cmd/embernode/internal/cli", ours: []string{"internal/daemon", "internal/tools/**"}},
	{packages: "cmd/embernode", ours: []string{"cmd/embernode/internal/cli"}},
	{packages: "cmd/embernode/internal/realnodetest"}, // tests
	{packages: "bench/internal/floor", ours: []string{"core/resp"}, others: []string{"golang.org/x/sys"}},
	{packages: "bench/server", ours: []string{
		"core/resp", "internal/respclient", "internal/testing/freeport", "internal/testing/testcert"},
		others: []string{"golang.org/x/sys"}},
	{packages: "bench/internal/commands", ours: []string{"bench/server"}},
	{packages: "bench/load", ours: []string{"bench/server", "core/resp", "core/slots"}, others: []string{"golang.org/x/sys"}},
	{packages: "bench/profile", ours: []string{"bench/internal/commands", "bench/load", "bench/server"}},
	{packages: "bench/instructions", ours: []string{"bench/server", "core", "core/random", "core/settings"}},
	{packages: "bench", ours: []string{"bench/internal/commands", "bench/load", "bench/server", "internal/respclient"}},
	{packages: "internal/checks/tidy/**"},
	{packages: "internal/checks/api"},
	{packages: "internal/checks/gaps", ours: []string{"sim/sweep"}},
	{packages: "internal/checks/parsers"},    // tests
	{packages: "internal/checks/portable"},   // tests
	{packages: "internal/checks/servedtest"}, // tests
}

// component returns what a component of core.Node may import: the packages on which core is built,
// and the named packages of core/internal.
func component(names ...string) []string {
	allowed := strings.Fields(`core/acl core/command core/internal/preempt core/internal/tally core/keyspace core/marks
		core/membership core/migration core/points core/random core/rdb core/redirect core/replication
		core/replies core/resp core/script core/session core/settings core/shard core/slots core/step
		core/topology core/wire core/internal/slotmap`)
	for _, name := range names {
		allowed = append(allowed, "core/internal/"+name)
	}
	return allowed
}

// actor returns what an actor of sim/cluster may import: what all of them share, and more.
func actor(more ...string) []string {
	shared := strings.Fields(`core/** linearizability sim sim/internal/spec transport sim/cluster/internal/env
		sim/cluster/internal/facts sim/cluster/internal/layout sim/cluster/internal/respconn`)
	return append(shared, more...)
}

// testLibraries may be imported by every test file. A test that needs another library belongs in
// the module integration, because Ember's requirements also apply to its users.
var testLibraries = []string{
	"github.com/anishathalye/porcupine",
	"github.com/cockroachdb/datadriven",
	"github.com/sigurn/crc16",
	"golang.org/x/sys",
	"pgregory.net/rapid",
}

// framework lists the packages that simulate any program, and what they and their tests use. They
// import no others, not even in tests: "go mod tidy" fetches what the tests of a dependency need,
// so a user of the framework would download the store's libraries.
var framework = strings.Fields(strings.NewReplacer("/...", "/**", "./", "").Replace(frameworkPatterns))

// frameworkPatterns is that list as patterns of the go command, for ".ci/run test simulator".
//
//go:embed framework.txt
var frameworkPatterns string

// raft may be imported only by core/consensus, even in tests, so that the other packages depend
// only on the guarantees of consensus.
const raft = "go.etcd.io/raft"

// scope is a package, or a tree of packages, whose behaviour may depend only on its input.
type scope struct {
	packages string
	also     []string // standard packages that it may import besides the harmless ones
}

// deterministic lists the packages that take part in a simulated run.
var deterministic = []scope{
	{packages: "core/**"},
	{packages: "internal/assert"},
	{packages: "internal/hearing"},
	{packages: "internal/logdriver"},
	{packages: "internal/planner"},
	{packages: "internal/ratelimit"},
	{packages: "internal/shardhost"},
	{packages: "sim/**"},
	{packages: "storage", also: []string{"sync"}}, // a real node syncs the log in another goroutine
	{packages: "storage/disksim"},
	{packages: "transport"},
	{packages: "transport/netsim"},
	// The state machines of seal are simulated, but a real node calls its bus from several
	// goroutines.
	{packages: "transport/seal", also: []string{"crypto/aes", "crypto/cipher", "crypto/hkdf", "sync"}},
	{packages: "linearizability/**"},
}

// tools are inside a deterministic tree but exempt, because they drive runs from outside.
var tools = []string{
	"sim/cluster/internal/facts/factstest", "sim/goroutines/**", "sim/mutants", "sim/parallel", "sim/simtest",
}

// harmless lists the standard packages that deterministic packages may import. They use no entropy,
// goroutine, socket or file, and their results depend on neither addresses nor map order. The clock
// rule covers the functions of time that read the clock.
var harmless = []string{
	"bufio", "bytes", "cmp", "compress/gzip", "container/**", "crypto/hmac", "crypto/md5", "crypto/sha1", "crypto/sha256",
	"crypto/subtle", "embed", "encoding/**", "errors",
	"fmt", "hash", "hash/adler32", "hash/crc32", "hash/crc64", "hash/fnv", "html/**", "io", "io/fs", "iter", "maps", "math",
	"math/big", "math/bits", "net/netip", "path", "regexp/**", "runtime/debug", "slices", "sort", "strconv", "strings",
	"text/**", "time", "unicode/**",
}

// instead gives advice for the forbidden packages that are imported most often.
var instead = map[string]string{
	"C":            "cgo code cannot be checked for determinism; write it in Go",
	"context":      "there is nothing to cancel in a step function; use NextDeadline",
	"crypto/rand":  "draw from a stream of core/random, derived from the seed",
	"hash/maphash": "its seed differs in every process; use a hash keyed by the node's seed",
	"log":          "it reads the clock and writes to the process's stderr; return an effect or use the host's trace",
	"log/slog":     "it reads the clock and writes to the process's stderr; return an effect or use the host's trace",
	"math/rand":    "draw from a stream of core/random, derived from the seed",
	"math/rand/v2": "draw from a stream of core/random, derived from the seed",
	"net":          "use net/netip for addresses; the driver owns the sockets, behind transport.Bus",
	"os":           "the driver owns the files, behind storage.Directory",
	"reflect":      "it exposes map order and addresses; use types",
	"runtime":      "it exposes the scheduler, the garbage collector and the machine",
	"sync":         "a step function has one caller at a time and needs no lock, once or pool",
	"sync/atomic":  "a step function has one caller at a time and needs no atomic",
	"syscall":      "the driver talks to the operating system, behind storage.Directory and transport.Bus",
	"testing":      "helpers for tests belong in test files",
	"unsafe":       "it exposes addresses and the word size; use encoding/binary",
}

// find returns the row of a package.
func find(pkg string) (row, bool) {
	if i := slices.IndexFunc(dependencies, func(r row) bool { return r.packages == pkg }); i >= 0 {
		return dependencies[i], true // it takes precedence over the row of a family
	}
	for _, r := range dependencies {
		if matches(r.packages, pkg) {
			return r, true
		}
	}
	return row{}, false
}

// matches reports whether a path matches a pattern of the form "path" or "path/**".
func matches(pattern, name string) bool {
	base, family := strings.CutSuffix(pattern, "/**")
	return name == base || family && strings.HasPrefix(name, base+"/")
}

func matchesAny(patterns []string, name string) bool {
	for _, pattern := range patterns {
		if matches(pattern, name) {
			return true
		}
	}
	return false
}

// findScope returns the scope of a package, or false if it need not be deterministic.
func findScope(pkg string) (scope, bool) {
	if matchesAny(tools, pkg) {
		return scope{}, false
	}
	for _, s := range deterministic {
		if matches(s.packages, pkg) {
			return s, true
		}
	}
	return scope{}, false
}

// within reports whether an import path is in one of the modules, in any major version.
func within(modules []string, importPath string) bool {
	for _, m := range modules {
		if matches(path.Join(m, "**"), importPath) {
			return true
		}
	}
	return false
}
