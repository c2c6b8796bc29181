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
	{packages: "core/step/marks"},
	{packages: "core/step/marks"},
	{packages: "core/step/ratelimit"},
	{packages: "core/step", ours: []string{"core/step/marks", "core/wire", "core/step/ratelimit"}},
	{packages: "core/step/marks"},
	{packages: "core/store/lua"},

	// State.
	{packages: "core/internal/slotmap", ours: []string{"core/slots", "core/wire"}},
	{packages: "core/topology", ours: []string{"core/internal/slotmap", "core/slots", "core/wire", "core/resp"}},
	{packages: "core/planner", ours: []string{"core/slots", "core/step", "core/topology", "core/wire"}},
	{packages: "core/store/internal/library", ours: []string{"core/resp"}},
	{packages: "core/internal/decimal"},
	{packages: "core/store/internal/listpack"},
	{packages: "core/store/keyspace", ours: []string{
		"core/internal/decimal", "core/store/internal/library", "core/internal/slotmap", "core/internal/preempt",
		"core/store/internal/listpack", "core/slots", "core/wire", "core/random", "core/step/marks", "core/step/marks",
	}},
	{packages: "core/internal/slotlock", ours: []string{"core/store/keyspace", "core/slots"}},
	{packages: "core/internal/fragments", ours: []string{"core/store/keyspace", "core/slots"}},
	{packages: "core/store/rdb", ours: []string{
		"core/internal/decimal", "core/store/internal/library", "core/store/internal/listpack", "core/store/keyspace", "core/slots",
	}},
	{packages: "core/store/acl"},
	{packages: "core/store/internal/ordered"},
	{packages: "core/internal/slotload", ours: []string{"core/slots"}},
	{packages: "core/store/session", ours: []string{"core/store/internal/ordered", "core/resp", "core/store/acl", "core/slots"}},
	{packages: "core/store/settings", ours: []string{"core/store/keyspace", "core/store/session", "core/topology"}},
	{packages: "core/store/command", ours: []string{
		"core/internal/errorreply", "core/internal/slotload", "core/internal/slotlock",
		"core/store/acl", "core/store/keyspace", "core/store/rdb", "core/topology", "core/store/session", "core/store/settings", "core/slots", "core/resp", "core/redirect", "core/step",
		"core/wire", "core/random", "core/step/marks"}, others: []string{"github.com/zeebo/xxh3"}},

	// Protocols. They do not import each other, except that membership combines consensus and
	// gossip. core combines all of them.
	{packages: "core/gossip", ours: []string{"core/wire", "core/random", "core/step/marks"}},
	{packages: "core/consensus", ours: []string{"core/wire", "core/random", "core/step/marks"},
		others: []string{raft, "google.golang.org/protobuf"}},
	{packages: "core/membership", ours: []string{
		"core/consensus", "core/gossip", "core/internal/errorreply", "core/store/settings", "core/topology", "core/step",
		"core/slots", "core/wire", "core/random", "core/step/marks", "core/step/marks", "core/step/marks",
	}},
	{packages: "core/replication/internal/hearing", ours: []string{"core/step", "core/wire"}},
	{packages: "core/replication/internal/health", ours: []string{"core/replication/internal/hearing", "core/topology", "core/wire"}},
	{packages: "core/replication", ours: []string{
		"core/replication/internal/health", "core/replication/internal/hearing", "core/step/marks", "core/step/marks", "core/topology", "core/step", "core/wire",
		"core/step/marks",
	}},
	{packages: "core/replication/shardhost", ours: []string{
		"core/membership", "core/replication", "core/store/settings", "core/step", "core/topology", "core/wire", "core/replication/internal/hearing",
	}},
	{packages: "core/migration", ours: []string{
		"core/internal/preempt", "core/store/keyspace", "core/topology", "core/step", "core/slots", "core/wire", "core/step/marks", "core/step/marks",
		"core/step/marks",
	}},
	{packages: "core/store/datalog", ours: []string{
		"core/internal/fragments", "core/internal/preempt", "core/store/keyspace", "core/step", "core/slots", "core/wire", "core/step/marks",
	}},
	{packages: "core/store/script", ours: []string{"core/store/internal/library", "core/store/lua", "core/resp"}},
	{packages: "core/store/replies", ours: []string{
		"core/internal/preempt", "core/internal/tally", "core/resp", "core/store/session", "core/step", "core/step/marks",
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
	{packages: "core/internal/shard", ours: append(component("env", "fragments", "ownership"), "core/step/marks", "core/replication/shardhost")},
	{packages: "core/internal/batch", ours: component("env", "clients")},
	{packages: "core/internal/blocking", ours: component("env", "clients", "stopwatch")},
	{packages: "core/internal/save", ours: component("env", "clients", "store")},
	{packages: "core/internal/scripting", ours: component("env", "clients", "library", "store")},
	{packages: "core/internal/placement", ours: append(component("env", "store", "eviction"), "core/planner")},
	{packages: "core/internal/info", ours: component(
		"env", "batch", "blocking", "clients", "eviction", "export", "placement", "save", "scripting", "slotlock", "store", "waits")},
	{packages: "core/internal/propose", ours: component("env", "clients", "ownership", "scripting", "store")},
	{packages: "core/internal/shared", ours: component("env", "clients", "propose", "scripting")},
	{packages: "core/internal/reshard", ours: component("env", "clients", "ownership", "propose", "roles", "scripting", "store")},
	{packages: "core", ours: []string{"core/**", "core/replication/shardhost"}},

	// Storage and transport interfaces, and their implementations.
	{packages: "storage"},
	{packages: "internal/disk", ours: []string{"storage"}, others: []string{"golang.org/x/sys"}},
	{packages: "storage/disksim", ours: []string{"storage", "core/random"}},
	{packages: "internal/testing/storagetest", ours: []string{"storage"}}, // conformance tests
	{packages: "transport"},
	{packages: "transport/netsim", ours: []string{"transport", "core/random"}},
	{packages: "transport/udp", ours: []string{"transport"}, others: []string{"golang.org/x/sys"}},
	{packages: "internal/seal", ours: []string{"transport"}},
	{packages: "transport/internal/transporttest", ours: []string{"transport"}}, // conformance tests

	// The simulator. sim works with any protocol, so it imports none; sim/cluster connects it to
	// core.
	{packages: "linearizability/checker", others: []string{"github.com/anishathalye/porcupine"}},
	{packages: "linearizability/redis", ours: []string{"linearizability/checker"}},
	{packages: "linearizability", ours: []string{"linearizability/checker", "linearizability/redis"}},
	{packages: "internal/spelling"},
	{packages: "sim/internal/watchdog"},
	{packages: "sim", ours: []string{
		"internal/spelling", "sim/internal/watchdog", "core/random", "storage", "storage/disksim", "transport", "transport/netsim"}},
	{packages: "sim/shrink", ours: []string{"sim"}},
	{packages: "sim/story/timeline"},
	{packages: "sim/view", ours: []string{"sim/story/timeline", "sim", "transport", "transport/netsim"}},
	{packages: "sim/message", ours: []string{"sim", "transport"}},
	{packages: "sim/story", ours: []string{
		"sim/story/timeline", "sim", "sim/view", "storage", "storage/disksim", "transport", "transport/netsim"}},
	{packages: "sim/internal/models", ours: []string{"linearizability/checker"}},
	{packages: "sim/history", ours: []string{"sim", "sim/internal/models", "sim/view", "linearizability/checker"}},
	{packages: "sim/internal/live", ours: []string{"sim", "sim/view"}},
	{packages: "sim/search", ours: []string{"core/random"}},
	{packages: "sim/search"},
	{packages: "internal/textfile", others: []string{"golang.org/x/text"}},
	{packages: "sim/search", ours: []string{
		"sim/story", "internal/textfile", "sim/internal/watchdog", "sim", "sim/search", "sim/shrink", "sim/search", "sim/view"},
		others: []string{"al.essio.dev/pkg/shellescape"}},
	{packages: "sim/search/searchtest", ours: []string{"sim/search", "sim", "sim/search", "sim/shrink", "sim/search"}},
	// The specification imports no protocol, so that the product cannot excuse itself.
	{packages: "sim/internal/spec", ours: []string{"core/slots", "sim"}},
	{packages: "sim/simtest", ours: []string{"sim", "sim/search/**", "sim/internal/watchdog", "sim/shrink", "sim/search"}},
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
	{packages: "sim/goroutines/internal/wire", ours: []string{"sim/story"}},
	{packages: "sim/goroutines/internal/postgres", ours: []string{
		"sim/story", "sim/goroutines/internal/tlsserver",
		"core/random", "sim", "sim/search", "sim/view", "transport", "transport/netsim"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/kernel", ours: []string{
		"sim/goroutines/internal/caller", "sim/goroutines/internal/files", "sim/goroutines/internal/poll",
		"sim/goroutines/internal/sockets", "sim/goroutines/internal/stacks", "sim/goroutines/internal/emberabi",
		"sim/goroutines/internal/schedule", "core/random", "sim", "transport"},
		others: []string{"golang.org/x/sys"}},
	{packages: "sim/goroutines/internal/overlay", ours: []string{"sim/goroutines/internal/emberabi", "sim/goroutines/internal/kernel"}},
	{packages: "sim/goroutines/gotest", ours: []string{
		"core/random", "sim", "sim/goroutines/internal/**", "sim/search", "internal/textfile", "sim/shrink", "sim/search",
		"transport/netsim"}},
	{packages: "sim/goroutines", ours: []string{
		"core/random", "linearizability/checker", "sim", "sim/goroutines/internal/**", "sim/history", "sim/search/**",
		"sim/story/**", "sim/internal/models", "sim/shrink", "sim/simtest", "sim/view", "transport"}},
	{packages: "core/store/dumplog", ours: []string{"core/**"}},
	{packages: "storage/logdriver", ours: []string{"core/store/settings", "core/step", "core/step/marks", "storage"}},
	{packages: "sim/cluster/internal/model", ours: []string{"core/store/keyspace", "core/slots", "core/wire", "linearizability", "linearizability/redis"}},
	{packages: "sim/cluster/internal/ancestry", ours: []string{"core/replication"}},
	{packages: "sim/cluster/internal/mirror", ours: []string{"core/store/keyspace", "core/replication", "core/store/datalog", "core/slots"}},
	{packages: "sim/cluster/internal/tap", ours: []string{"core/replication", "core/resp", "core/slots", "core/topology", "core/wire"}},
	{packages: "sim/cluster/internal/respconn", ours: []string{"core/resp", "linearizability", "transport"}},
	{packages: "sim/cluster/internal/compose", ours: []string{
		"core/store/command", "core/store/keyspace", "core/random", "core/store/rdb", "core/resp", "core/store/session", "core/store/settings", "core/slots",
		"linearizability", "sim/cluster/internal/model", "sim/cluster/internal/respconn"}},
	{packages: "sim/cluster/internal/workload", ours: []string{
		"sim", "core/random", "core/store/settings", "core/slots", "linearizability",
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
		"sim/view", "storage", "storage/disksim", "internal/seal", "core/store/dumplog",
		"storage/logdriver", "sim/cluster/internal/report", "sim/cluster/internal/tap")},
	{packages: "sim/cluster/internal/client", ours: actor(
		"sim/view", "sim/cluster/internal/aim", "sim/cluster/internal/compose", "sim/cluster/internal/model",
		"sim/cluster/internal/report", "sim/cluster/internal/workload", "transport/netsim")},
	{packages: "sim/cluster/internal/client/sidetask", ours: actor(
		"sim/cluster/internal/client", "sim/cluster/internal/compose", "sim/cluster/internal/model", "sim/cluster/internal/workload")},
	{packages: "sim/cluster/internal/operator", ours: actor("sim/view", "sim/cluster/internal/aim", "sim/cluster/internal/report")},
	{packages: "sim/cluster/internal/drill", ours: actor("storage/logdriver", "sim/cluster/internal/report")},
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
		"internal/spelling", "sim/story", "sim", "sim/shrink", "sim/view", "core/**", "transport/netsim", "linearizability"}},
	{packages: "sim/scenarios/internal/detection", ours: []string{"sim", "core/gossip", "core/random", "core/wire", "transport"}},
	{packages: "sim/scenarios", ours: []string{
		"sim", "sim/cluster", "sim/internal/spec", "sim/scenarios/internal/detection", "internal/spelling",
		"core/step/marks", "core/step/marks", "core/random", "core/slots", "core/topology", "core/wire", "transport"}},

	// Shared by all programs.
	{packages: "internal/version"},

	// The simulator's command line. It uses neither the real storage nor the real transport.
	{packages: "sim/program/simcommand", ours: []string{
		"sim", "sim/internal/live", "sim/search", "sim/shrink", "sim/search", "sim/view",
		"sim/search", "sim/story", "internal/textfile", "internal/version", "sim/internal/watchdog"},
		others: []string{"github.com/alecthomas/kong", "github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "sim/program", ours: []string{
		"sim", "sim/shrink", "sim/view", "sim/search", "sim/program/simcommand", "internal/spelling", "sim/story"}},

	// Runs a simulated protocol on real sockets and disks.
	{packages: "process", ours: []string{"core/random", "sim", "storage", "internal/disk", "transport", "transport/udp"}},

	{packages: "transport/busy", ours: []string{"core/replication/shardhost", "storage"}},

	// Membership and slot ownership for other services. It needs neither the commands nor the
	// simulator's tools. It imports sim because a member is a sim.Process, on real sockets too.
	{packages: "member", ours: []string{
		"core/gossip", "core/membership", "core/random", "core/replication", "core/store/settings", "core/slots", "core/step",
		"core/topology", "core/wire", "transport/busy", "storage/logdriver", "core/planner", "core/replication/shardhost",
		"process", "sim", "storage", "internal/disk", "transport", "internal/seal", "transport/udp",
	}},
	{packages: "member/memberhttp", ours: []string{"member"}},

	{packages: "sim/internal/variants", ours: []string{"core/random", "sim"}},
	// Builds and runs the simulator with planted bugs, so it does not import it.
	{packages: "sim/mutants", ours: []string{"sim", "sim/internal/variants", "sim/search"}, others: []string{"github.com/alecthomas/kong"}},

	// A real node. internal/server changes no process-wide state; internal/server/daemon does.
	{packages: "internal/server/oserror", ours: []string{"storage"}},
	{packages: "internal/server/aof", ours: []string{"core/**"}, others: []string{"golang.org/x/sys"}},
	{packages: "internal/respclient", ours: []string{"core/resp", "core/slots"}},
	{packages: "internal/testing/freeport"},
	{packages: "internal/testing/testcert"},
	{packages: "internal/testing/longtest"},
	{packages: "internal/server/servertest", ours: []string{
		"core/random", "core/redirect", "core/resp", "storage", "internal/disk", "storage/disksim",
		"internal/testing/freeport", "internal/respclient", "internal/testing/testcert"}},
	{packages: "internal/server/config", ours: []string{"core/**", "internal/server/oserror", "internal/spelling", "internal/textfile"}},
	{packages: "internal/server/logging", ours: []string{"core", "core/step/ratelimit"}},
	{packages: "internal/server/wal", ours: []string{"core/**", "storage", "storage/logdriver", "internal/server/oserror"}},
	{packages: "internal/server/clientio", ours: []string{"core", "core/store/settings", "internal/server/config"},
		others: []string{"golang.org/x/sys"}},
	{packages: "internal/server/relay", ours: []string{"core/wire", "internal/server/clientio"}},
	{packages: "internal/server/bootstrap", ours: []string{"core/**", "storage", "internal/disk", "internal/respclient", "internal/server/wal"}},
	{packages: "internal/server/nodedir", ours: []string{
		"core/**", "storage", "internal/disk", "internal/server/aof", "internal/server/bootstrap", "core/store/dumplog",
		"internal/server/config", "internal/server/wal"}, others: []string{"golang.org/x/sys"}},
	{packages: "internal/server", ours: []string{
		"core/**", "storage", "transport", "internal/seal", "transport/udp", "internal/server/aof", "internal/server/oserror", "internal/respclient",
		"core/store/dumplog", "internal/server/clientio", "internal/server/config", "internal/server/logging", "internal/server/relay",
		"internal/server/bootstrap", "transport/busy", "storage/logdriver", "internal/server/nodedir", "internal/server/wal", "internal/textfile"},
		others: []string{"golang.org/x/sys"}},
	{packages: "internal/testing/nodetest", ours: []string{
		"core/topology", "core/wire", "internal/server/bootstrap", "internal/respclient", "internal/server/config", "internal/server/servertest",
		"internal/testing/longtest"}},
	{packages: "internal/server/embedded", ours: []string{"core/store/settings", "core/topology", "internal/server", "internal/server/config"}},
	{packages: ".", ours: []string{"core/redirect", "core/slots", "core/topology", "core/wire", "internal/server/embedded"}},
	{packages: "embertest", ours: []string{
		"core/**", "sim", "sim/cluster/bare", "sim/goroutines", "sim/shrink", "sim/search", "sim/view", "transport", "transport/netsim",
		"internal/server/bootstrap", "internal/server/embedded", "internal/respclient", "sim/search/**", "internal/server/config",
		"sim/story/timeline"}},
	{packages: "internal/server/daemon", ours: []string{
		"core", "core/store/command", "core/store/settings", "internal/server", "internal/server/config", "internal/server/logging", "internal/version"},
		others: []string{"github.com/prometheus/client_golang", "golang.org/x/sys"}},
	{packages: "internal/tools/connect", ours: []string{"internal/respclient", "internal/server/config", "internal/textfile"}},
	{packages: "internal/tools/client", ours: []string{
		"core/store/command", "core/redirect", "core/resp", "internal/server/oserror", "internal/respclient", "internal/textfile",
		"internal/tools/connect"},
		others: []string{"golang.org/x/term"}},
	{packages: "internal/tools/subcommand", ours: []string{"internal/server/logging"}, others: []string{"github.com/alecthomas/kong"}},
	{packages: "internal/tools/progress", others: []string{"github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "internal/tools/remote", ours: []string{"core/resp", "core/slots", "internal/respclient", "internal/tools/connect"}},
	{packages: "internal/tools/survey", ours: []string{
		"core/resp", "core/store/settings", "core/slots", "core/topology", "internal/respclient", "internal/tools/remote"}},
	{packages: "internal/tools/survey/surveytest", ours: []string{"internal/tools/survey"}},
	{packages: "internal/tools/status", ours: []string{
		"core/store/command", "core/slots", "core/topology", "internal/tools/progress", "internal/tools/remote", "internal/tools/subcommand",
		"internal/tools/survey"}},
	{packages: "internal/tools/directory", ours: []string{
		"core/**", "storage", "internal/disk", "internal/server/wal", "internal/tools/progress", "internal/tools/subcommand"}},
	{packages: "internal/tools/backup", ours: []string{
		"core/**", "internal/respclient", "internal/tools/directory", "internal/tools/progress", "internal/tools/remote",
		"internal/tools/subcommand", "internal/tools/survey"}},
	{packages: "internal/tools/reshard", ours: []string{
		"core/resp", "core/slots", "core/topology", "internal/respclient", "internal/tools/remote", "internal/tools/subcommand",
		"core/store/command", "core/store/settings", "core/wire", "core/planner", "internal/tools/survey"},
		others: []string{"github.com/schollz/progressbar", "golang.org/x/term"}},
	{packages: "internal/tools/rediscli", ours: []string{
		"core", "core/slots", "internal/respclient", "internal/server/logging", "internal/version", "internal/tools/client",
		"internal/tools/remote", "internal/tools/subcommand"},
		others: []string{"github.com/alecthomas/kong"}},
	{packages: "internal/tools/dev", ours: []string{
		"core/store/settings", "core/topology", "internal/server/bootstrap", "internal/respclient", "internal/server/config",
		"internal/tools/subcommand"}},
	{packages: "internal/tools"}, // tests

	// Commands and tools.
	{packages: "sim/cluster/simfile", ours: []string{
		"sim", "sim/cluster", "internal/spelling", "internal/server/config", "core/random", "core/store/settings", "core/slots",
		"core/topology"}},
	{packages: "sim/scenarios/record"},
	{packages: "cmd/embersim", ours: []string{
		"sim", "sim/cluster", "sim/goroutines/gotest", "sim/scenarios", "sim/shrink", "sim/search", "core", "core/step/marks",
		"sim/search", "sim/cluster/simfile",
		"sim/search", "sim/program/simcommand", "sim/story", "linearizability"}},
	{packages: "cmd/embernode/internal/cli", ours: []string{"internal/server/daemon", "internal/tools/**"}},
	{packages: "cmd/embernode", ours: []string{"cmd/embernode/internal/cli"}},
	{packages: "cmd/embernode/internal/realnodetest"}, // tests
	{packages: "bench/internal/floor", ours: []string{"core/resp"}, others: []string{"golang.org/x/sys"}},
	{packages: "bench/internal/server", ours: []string{
		"core/resp", "internal/respclient", "internal/testing/freeport", "internal/testing/testcert"},
		others: []string{"golang.org/x/sys"}},
	{packages: "bench/internal/commands", ours: []string{"bench/internal/server"}},
	{packages: "bench/internal/load", ours: []string{"bench/internal/server", "core/resp", "core/slots"}, others: []string{"golang.org/x/sys"}},
	{packages: "bench/profile", ours: []string{"bench/internal/commands", "bench/internal/load", "bench/internal/server"}},
	{packages: "bench/instructions", ours: []string{"bench/internal/server", "core", "core/random", "core/store/settings"}},
	{packages: "bench", ours: []string{"bench/internal/commands", "bench/internal/load", "bench/internal/server", "internal/respclient"}},
	{packages: "internal/checks/tidy/**"},
	{packages: "internal/checks/api"},
	{packages: "sim/scenarios/gaps", ours: []string{"sim/search"}},
	{packages: "internal/checks/parsers"},    // tests
	{packages: "internal/checks/portable"},   // tests
	{packages: "internal/checks/servedtest"}, // tests
}

// component returns what a component of core.Node may import: the packages on which core is built,
// and the named packages of core/internal.
func component(names ...string) []string {
	allowed := strings.Fields(`core/store/acl core/store/command core/internal/preempt core/internal/tally core/store/keyspace core/step/marks
		core/membership core/migration core/step/marks core/random core/store/rdb core/redirect core/replication
		core/store/replies core/resp core/store/script core/store/session core/store/settings core/store/datalog core/slots core/step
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
	{packages: "core/step/marks"},
	{packages: "core/replication/internal/hearing"},
	{packages: "storage/logdriver"},
	{packages: "core/planner"},
	{packages: "core/step/ratelimit"},
	{packages: "core/replication/shardhost"},
	{packages: "sim/**"},
	{packages: "storage", also: []string{"sync"}}, // a real node syncs the log in another goroutine
	{packages: "storage/disksim"},
	{packages: "transport"},
	{packages: "transport/netsim"},
	// The state machines of seal are simulated, but a real node calls its bus from several
	// goroutines.
	{packages: "internal/seal", also: []string{"crypto/aes", "crypto/cipher", "crypto/hkdf", "sync"}},
	{packages: "linearizability/**"},
}

// tools are inside a deterministic tree but exempt, because they drive runs from outside.
var tools = []string{
	"sim/cluster/internal/facts/factstest", "sim/goroutines/**", "sim/mutants", "sim/search", "sim/simtest",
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
