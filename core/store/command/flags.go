package command

// Flags are the command flags of COMMAND INFO.
type Flags uint32

const (
	// Write changes data.
	Write Flags = 1 << iota
	// ReadOnly reads keys and never changes them.
	ReadOnly
	// DenyOOM is refused above maxmemory.
	DenyOOM
	// Admin manages the server.
	Admin
	// PubSub is a publish/subscribe command.
	PubSub
	// NoScript may not be called from scripts.
	NoScript
	// Blocking may block the client.
	Blocking
	// Loading is served while the data is being loaded.
	Loading
	// Stale is served by a replica that has lost its primary.
	Stale
	// SkipSlowlog is left out of the slow log, which shows the commands that it runs instead.
	SkipSlowlog
	// Asking is served as if ASKING preceded it.
	Asking
	// Fast takes O(1) or O(log N) time.
	Fast
	// NoAuth is served before authentication.
	NoAuth
	// NoAsyncLoading is refused while a replica replaces its data.
	NoAsyncLoading
	// NoMulti may not be queued in a transaction.
	NoMulti
	// AllowBusy is served while a script blocks the server.
	AllowBusy
	// SkipMonitor shows itself to monitors, so that it appears before the commands that it runs.
	SkipMonitor
	// NoMandatoryKeys runs other commands, whose keys need not be among its arguments.
	NoMandatoryKeys
)

// flagNames are the names in COMMAND INFO, in bit order.
var flagNames = [...]string{
	"write", "readonly", "denyoom", "admin", "pubsub", "noscript", "blocking", "loading", "stale", "skip_slowlog", "asking", "fast", "no_auth",
	"no_async_loading", "no_multi", "allow_busy", "skip_monitor", "no_mandatory_keys",
}

// Has reports whether all of the flags are set.
func (f Flags) Has(flags Flags) bool { return f&flags == flags }

// Names returns the names of the flags in COMMAND INFO.
func (f Flags) Names() []string { return bitNames(uint32(f), flagNames[:]) }

// Categories is a set of ACL categories.
type Categories uint32

const (
	KeyspaceCategory Categories = 1 << iota
	ReadCategory
	WriteCategory
	SetCategory
	SortedSetCategory
	ListCategory
	HashCategory
	StringCategory
	BitmapCategory
	HyperLogLogCategory
	GeoCategory
	StreamCategory
	PubSubCategory
	AdminCategory
	FastCategory
	SlowCategory
	BlockingCategory
	DangerousCategory
	ConnectionCategory
	TransactionCategory
	ScriptingCategory
)

// categoryNames are the names in COMMAND INFO, in bit order.
var categoryNames = [...]string{
	"@keyspace", "@read", "@write", "@set", "@sortedset", "@list", "@hash", "@string", "@bitmap", "@hyperloglog", "@geo", "@stream",
	"@pubsub", "@admin", "@fast", "@slow", "@blocking", "@dangerous", "@connection", "@transaction", "@scripting",
}

// Names returns the names of the categories in COMMAND INFO.
func (c Categories) Names() []string { return bitNames(uint32(c), categoryNames[:]) }

// AllCategories returns the command's categories, including those that its flags imply.
func (s *Spec) AllCategories() Categories {
	all := s.Categories
	for _, implied := range [...]struct {
		flag       Flags
		categories Categories
	}{
		{Write, WriteCategory},
		{ReadOnly, ReadCategory},
		{Admin, AdminCategory | DangerousCategory},
		{PubSub, PubSubCategory},
		{Fast, FastCategory},
		{Blocking, BlockingCategory},
	} {
		if s.Flags.Has(implied.flag) {
			all |= implied.categories
		}
	}
	if all&ScriptingCategory != 0 && s.Flags.Has(ReadOnly) {
		all &^= ReadCategory // the script's own commands are checked instead
	}
	if !s.Flags.Has(Fast) {
		all |= SlowCategory
	}
	return all
}

func bitNames(bits uint32, names []string) []string {
	var set []string
	for i, name := range names {
		if bits&(1<<i) != 0 {
			set = append(set, name)
		}
	}
	return set
}
