package settings

import "math"

// These explain what Ember does instead. They appear in the log, in errors and in the manual.
const (
	ownFiles       = "Ember has its own data log format, controlled by appendonly and appendfsync"
	ownReplication = "Ember has its own replication protocol"
	ownMemory      = "Ember has its own memory management and expiry"
	ownEncodings   = "Ember has its own encodings"
	ownThreads     = "one thread executes commands, and io-threads sets the total number of threads"
	ownProcess     = "Ember leaves process management to the service manager"
	ownLog         = "Ember has its own log format, does not use syslog and logs no user data"
	ownBus         = "nodes communicate over Ember's own cluster bus, which cluster-secret protects"
	ownTLS         = "Ember uses Go's defaults for TLS sessions, the order of ciphers, and the ciphers of TLS 1.3"
	noModules      = "Ember does not support modules"
	ownScripts     = "scripts always run in a sandbox and are replicated by their effects"
	ownStatistics  = "these statistics are not configurable"
	noHints        = "Ember has removed failover hints, because they reordered commands"
	noDemotion     = "REPLICAOF NO ONE never demotes a running primary: use CLUSTER FAILOVER for a planned switch"
	noTests        = "Ember does not have these testing and debugging options"
)

const unlimited = math.MaxInt64

// foreignRow defines a foreign parameter.
type foreignRow struct {
	name string
	// value is Redis's default, unless Ember's behavior corresponds to another value.
	value    string
	validate validator
}

// shutdownOptions are the values of shutdown-on-sigint and shutdown-on-sigterm.
var shutdownOptions = []string{"default", "save", "nosave", "now", "force", "safe", "failover"}

// foreignTable lists the foreign parameters, grouped by explanation and rule.
var foreignTable = []struct {
	instead string
	rule    foreignRule
	rows    []foreignRow
}{
	{ownFiles, ignored, []foreignRow{
		{"aof-disable-auto-gc", "no", yesOrNo},
		{"aof-rewrite-incremental-fsync", "yes", yesOrNo},
		{"aof-timestamp-enabled", "no", yesOrNo},
		{"aof-use-rdb-preamble", "yes", yesOrNo},
		{"no-appendfsync-on-rewrite", "no", yesOrNo},
		{"rdb-del-sync-files", "no", yesOrNo},
		{"rdb-save-incremental-fsync", "yes", yesOrNo},
		{"rdb-version-check", "strict", oneWord("strict", "relaxed")},
		{"rdbchecksum", "yes", yesOrNo},
		{"rdbcompression", "yes", yesOrNo},
		{"sanitize-dump-payload", "no", oneWord("no", "yes", "clients")},
	}},
	{ownFiles, unlisted, []foreignRow{
		{"backup-sealed-ttl", "0", integer(0, unlimited)},
		{"backupdirname", "backupdir", anyText},
		{"key-load-delay", "0", integer(0, unlimited)},
		{"loading-process-events-interval-bytes", "2mb", size(0, unlimited)},
		{"preload-file", "", anyText},
		{"rdb-key-save-delay", "0", integer(0, unlimited)},
		{"really-use-vm", "no", yesOrNo},
		{"vm-enabled", "no", yesOrNo},
		{"vm-max-memory", "0b", size(0, unlimited)},
		{"vm-max-threads", "4", integer(0, unlimited)},
		{"vm-page-size", "32b", size(0, unlimited)},
		{"vm-pages", "134217728", integer(0, unlimited)},
		{"vm-swap-file", "", anyText},
	}},
	{ownReplication, ignored, []foreignRow{
		{"cluster-replica-validity-factor", "10", integer(0, math.MaxInt32)},
		{"cluster-manual-failover-timeout", "5000", integer(1, math.MaxInt32)},
		{"dual-channel-replication-enabled", "no", yesOrNo},
		{"min-replicas-max-lag", "10", integer(0, math.MaxInt32)},
		{"repl-backlog-ttl", "3600", integer(0, unlimited)},
		{"repl-disable-tcp-nodelay", "no", yesOrNo},
		{"repl-diskless-load", "disabled", oneWord("disabled", "on-empty-db", "swapdb", "flush-before-load", "flushdb")},
		{"repl-diskless-sync", "yes", yesOrNo},
		{"repl-diskless-sync-delay", "5", integer(0, math.MaxInt32)},
		{"repl-diskless-sync-max-replicas", "0", integer(0, math.MaxInt32)},
		{"repl-mptcp", "no", yesOrNo},
		{"repl-ping-replica-period", "10", integer(1, math.MaxInt32)},
		{"repl-timeout", "60", integer(1, math.MaxInt32)},
		{"replica-announce-ip", "", anyText},
		{"replica-announce-port", "0", integer(0, math.MaxUint16)},
		{"replica-announced", "yes", yesOrNo},
		{"replica-ignore-disk-write-errors", "no", yesOrNo},
		{"replica-ignore-maxmemory", "yes", yesOrNo},
		{"replica-lazy-flush", "no", yesOrNo},
		{"replica-read-only", "yes", yesOrNo},
	}},
	{ownReplication, unlisted, []foreignRow{
		{"cluster-replica-priority", "100", integer(0, unlimited)},
		{"repl-diskless-sync-period", "0", integer(0, unlimited)},
		{"repl-rdb-channel", "no", yesOrNo},
		{"replica-full-sync-buffer-limit", "0b", size(0, unlimited)},
	}},
	{noHints, unlisted, []foreignRow{
		{"cluster-failover-hints", "no", yesOrNo},
	}},
	{noDemotion, unlisted, []foreignRow{
		{"replicaof-demotes-primary", "no", yesOrNo},
	}},
	{ownMemory, ignored, []foreignRow{
		{"active-defrag-cycle-max", "25", integer(1, 99)},
		{"active-defrag-cycle-min", "1", integer(1, 99)},
		{"active-defrag-cycle-us", "500", integer(0, 100000)},
		{"active-defrag-ignore-bytes", "100mb", size(1, unlimited)},
		{"active-defrag-max-scan-fields", "1000", integer(1, unlimited)},
		{"active-defrag-threshold-lower", "10", integer(0, 1000)},
		{"active-defrag-threshold-upper", "100", integer(0, 1000)},
		{"active-expire-effort", "1", integer(1, 10)},
		{"activedefrag", "no", yesOrNo},
		{"activerehashing", "yes", yesOrNo},
		{"dynamic-hz", "yes", yesOrNo},
		{"hash-seed", "", anyText},
		{"hz", "10", integer(0, math.MaxInt32)},
		{"jemalloc-bg-thread", "yes", yesOrNo},
		{"lazyfree-lazy-eviction", "no", yesOrNo},
		{"lazyfree-lazy-expire", "no", yesOrNo},
		{"lazyfree-lazy-server-del", "no", yesOrNo},
		{"lazyfree-lazy-user-del", "no", yesOrNo},
		{"lazyfree-lazy-user-flush", "no", yesOrNo},
		{"prefetch-batch-max-size", "16", integer(0, 128)},
	}},
	{ownMemory, unlisted, []foreignRow{
		{"lazyexpire-nested-arbitrary-keys", "yes", yesOrNo},
		{"lookahead", "16", integer(0, unlimited)},
		{"glueoutputbuf", "yes", yesOrNo},
		{"shareobjects", "no", yesOrNo},
		{"shareobjectspoolsize", "1024", integer(0, unlimited)},
	}},
	{ownEncodings, ignored, []foreignRow{
		{"list-compress-depth", "0", integer(0, math.MaxInt32)},
		{"stream-node-max-bytes", "4kb", size(0, unlimited)},
	}},
	{ownEncodings, unlisted, []foreignRow{
		{"array-slice-size", "4096", integer(0, unlimited)},
		{"array-sparse-kmax", "10", integer(0, unlimited)},
		{"array-sparse-kmin", "5", integer(0, unlimited)},
		{"hash-max-template-entries", "0", integer(0, unlimited)},
		{"hash-max-zipmap-entries", "512", integer(0, unlimited)},
		{"hash-max-zipmap-value", "64", integer(0, unlimited)},
		{"hash-min-template-entries", "0", integer(0, unlimited)},
		{"hash-rdb-load-max-template-entries", "0", integer(0, unlimited)},
		{"hash-rdb-load-min-template-entries", "0", integer(0, unlimited)},
		{"hash-rdb-load-template-disassembly-threshold", "0", integer(0, unlimited)},
		{"list-max-ziplist-entries", "512", integer(0, unlimited)},
		{"list-max-ziplist-value", "64", integer(0, unlimited)},
	}},
	{ownThreads, ignored, []foreignRow{
		{"aof-rewrite-cpulist", "", anyText},
		{"bgsave-cpulist", "", anyText},
		{"bio-cpulist", "", anyText},
		{"io-threads-do-reads", "no", yesOrNo},
		{"max-new-connections-per-cycle", "10", integer(1, 1000)},
		{"max-new-tls-connections-per-cycle", "1", integer(1, 1000)},
		{"server-cpulist", "", anyText},
	}},
	{ownThreads, unlisted, []foreignRow{
		{"events-per-io-thread", "2", integer(0, unlimited)},
		{"io-threads-always-active", "no", yesOrNo},
		{"min-io-threads-avoid-copy-reply", "7", integer(0, unlimited)},
		{"min-string-size-avoid-copy-reply", "16384", integer(0, unlimited)},
		{"min-string-size-avoid-copy-reply-threaded", "65536", integer(0, unlimited)},
	}},
	{ownProcess, ignored, []foreignRow{
		{"crash-memcheck-enabled", "yes", yesOrNo},
		{"ignore-warnings", "", anyText},
		{"locale-collate", "", anyText},
		{"oom-score-adj", "no", oneWord("no", "yes", "relative", "absolute")},
		{"oom-score-adj-values", "0 200 800", scoreAdjustments},
		{"proc-title-template", "{title} {listen-addr} {server-mode}", titleTemplate},
		{"set-proc-title", "yes", yesOrNo},
		{"shutdown-on-sigint", "default", someWords(shutdownOptions...)},
		{"shutdown-on-sigterm", "default", someWords(shutdownOptions...)},
	}},
	{ownProcess, unlisted, []foreignRow{
		{"use-exit-on-panic", "no", yesOrNo},
		{"watchdog-period", "0", integer(0, unlimited)},
	}},
	{ownLog, unsupported, []foreignRow{
		{"syslog-enabled", "no", yesOrNo},
	}},
	{ownLog, ignored, []foreignRow{
		{"always-show-logo", "no", yesOrNo},
		{"crash-log-enabled", "yes", yesOrNo},
		{"hide-user-data-from-log", "yes", yesOrNo},
		{"log-timestamp-format", "iso8601", oneWord("legacy", "iso8601", "milliseconds")},
		{"syslog-facility", "local0", oneWord("user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7")},
		{"syslog-ident", "redis", anyText},
	}},
	{ownBus, ignored, []foreignRow{
		{"bind-source-addr", "", anyText},
		{"cluster-blacklist-ttl", "60", integer(math.MinInt64, unlimited)},
		{"cluster-config-save-behavior", "sync", oneWord("sync", "best-effort")},
		{"cluster-link-sendbuf-limit", "0b", size(0, unlimited)},
		{"cluster-slot-migration-log-max-len", "1000", integer(0, unlimited)},
		{"import-mode", "no", yesOrNo},
		{"masteruser", "", anyText},
		{"mptcp", "no", yesOrNo},
		{"rdma-bind", "", anyText},
		{"rdma-completion-vector", "-1", integer(-1, 1024)},
		{"rdma-port", "0", integer(0, math.MaxUint16)},
		{"rdma-rx-size", "1048576", integer(65536, 16777216)},
		{"slot-migration-max-failover-repl-bytes", "0", sizeOrNone},
		{"socket-mark-id", "0", integer(0, math.MaxUint32)},
		{"tls-client-key-file-pass", "", anyText},
	}},
	{ownBus, unlisted, []foreignRow{
		{"cluster-compatibility-sample-ratio", "0", integer(0, unlimited)},
		{"cluster-message-gossip-perc", "10", integer(0, unlimited)},
		{"cluster-ping-interval", "0", integer(0, unlimited)},
		{"cluster-slot-migration-handoff-max-lag-bytes", "1mb", size(0, unlimited)},
		{"cluster-slot-migration-max-archived-tasks", "32", integer(0, unlimited)},
		{"cluster-slot-migration-sync-buffer-drain-timeout", "60000", integer(0, unlimited)},
		{"cluster-slot-migration-write-pause-timeout", "10000", integer(0, unlimited)},
	}},
	{"encrypted private keys are not supported: decrypt the key file", rejected, []foreignRow{
		{"tls-key-file-pass", "", anyText},
	}},
	{ownTLS, ignored, []foreignRow{
		{"tls-ciphersuites", "", anyText},
		{"tls-dh-params-file", "", anyText},
		{"tls-prefer-server-ciphers", "no", yesOrNo},
		{"tls-session-cache-size", "20480", integer(0, math.MaxInt32)},
		{"tls-session-cache-timeout", "300", integer(0, math.MaxInt32)},
		{"tls-session-caching", "yes", yesOrNo},
	}},
	{noModules, ignored, []foreignRow{
		{"enable-module-command", "no", oneWord("no", "yes", "local")},
	}},
	{ownScripts, unlisted, []foreignRow{
		{"lua-enable-insecure-api", "no", yesOrNo},
		{"lua-replicate-commands", "yes", yesOrNo},
	}},
	{ownStatistics, unlisted, []foreignRow{
		{"key-memory-histograms", "no", yesOrNo},
	}},
	{noTests, ignored, []foreignRow{
		{"extended-redis-compatibility", "no", yesOrNo},
		{"propagation-error-behavior", "ignore", oneWord("ignore", "panic", "panic-on-replicas")},
	}},
	{"", consulted, []foreignRow{
		{"cluster-config-file", "nodes.conf", anyText},
		{"replicaof", "", anyText},
		{"slaveof", "", anyText},
		{"aof-load-corrupt-tail-max-size", "0", integer(0, unlimited)},
		{"aof-load-truncated", "yes", yesOrNo},
		{"appenddirname", "appendonlydir", notEmpty},
		{"appendfilename", "appendonly.aof", notEmpty},
		{protectedConfigs, "no", oneWord("no", "yes", "local")},
		{debugCommand, "no", oneWord("no", "yes", "local")},
		{latencyTracking, "yes", yesOrNo},
		{latencyPercentiles, "50 99 99.9", percentiles},
		{primaryPassword, "", anyText},
	}},
	{noTests, unlisted, []foreignRow{
		{"client-default-resp", "2", integer(0, unlimited)},
		{"debug-context", "", anyText},
		{"enable-debug-assert", "no", yesOrNo},
		{"req-res-logfile", "", anyText},
	}},
	{"cluster mode has only one database", unsupported, []foreignRow{
		{"cluster-databases", "1", integer(1, math.MaxInt32)},
		{"databases", "1", integer(1, math.MaxInt32)},
	}},
	{"this chooses the mode only for a new directory, and only without the setting standalone", unsupported, []foreignRow{
		{"cluster-enabled", "yes", yesOrNo},
	}},
	{"Ember does not support Gopher", unsupported, []foreignRow{
		{"gopher-enabled", "no", yesOrNo},
	}},
}

// foreignAliases are the names that older releases of Redis or newer ones of Valkey use.
var foreignAliases = []alias{
	{"aof_rewrite_cpulist", "aof-rewrite-cpulist"},
	{"bgsave_cpulist", "bgsave-cpulist"},
	{"bio_cpulist", "bio-cpulist"},
	{"cluster-slave-validity-factor", "cluster-replica-validity-factor"},
	{"lua-enable-deprecated-api", "lua-enable-insecure-api"},
	{"min-slaves-max-lag", "min-replicas-max-lag"},
	{"primaryauth", "masterauth"},
	{"primaryuser", "masteruser"},
	{"repl-ping-slave-period", "repl-ping-replica-period"},
	{"server_cpulist", "server-cpulist"},
	{"slave-announce-ip", "replica-announce-ip"},
	{"slave-announce-port", "replica-announce-port"},
	{"slave-ignore-maxmemory", "replica-ignore-maxmemory"},
	{"slave-lazy-flush", "replica-lazy-flush"},
	{"slave-read-only", "replica-read-only"},
}

// foreignSecrets have values that must be redacted.
var foreignSecrets = []string{"masterauth", "masteruser", "tls-client-key-file-pass", "tls-key-file-pass"}

// foreignLists take several arguments.
var foreignLists = []string{
	latencyPercentiles, "oom-score-adj-values", "rdma-bind", "shutdown-on-sigint", "shutdown-on-sigterm",
}

// foreignStartOnly are immutable in Redis, so CONFIG SET refuses to change them.
var foreignStartOnly = []string{
	"always-show-logo", "aof-rewrite-cpulist", "appenddirname", "appendfilename", "bgsave-cpulist", "bio-cpulist",
	"cluster-config-file", "cluster-databases", "cluster-enabled", "databases", debugCommand, "enable-module-command",
	protectedConfigs, "hash-seed", "io-threads-do-reads", "rdbchecksum", "rdma-completion-vector", "rdma-rx-size", "repl-mptcp", "replicaof",
	"server-cpulist", "set-proc-title", "slaveof", "socket-mark-id", "syslog-enabled", "syslog-facility", "syslog-ident",
}
