package daemon

import (
	"io/fs"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
)

// The limit is found with cgroup v1 and v2, from inside or outside the group's namespace, and the
// lowest ancestor's limit applies.
func TestContainerLimitIsFound(t *testing.T) {
	const machine = "MemTotal:       16384000 kB\nMemFree:         1 kB\n"
	for name, test := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"no control groups": {nil, 0},
		"version 2, unlimited": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n",
		}, 0},
		"version 2 in a container": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n",
		}, 512 << 20},
		"version 2, a service of a limited slice": {map[string]string{
			"proc/self/cgroup":                                    "0::/system.slice/ember.service\n",
			"sys/fs/cgroup/system.slice/memory.max":               "268435456\n",
			"sys/fs/cgroup/system.slice/ember.service/memory.max": "536870912\n",
		}, 256 << 20},
		"version 2, throttled below its limit": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n", "sys/fs/cgroup/memory.high": "268435456\n",
		}, 512 << 20},
		"version 1 in a container": {map[string]string{
			"proc/self/cgroup":                           "5:cpu,cpuacct:/docker/ab12\n4:memory:/docker/ab12\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n",
		}, 512 << 20},
		"version 1, unlimited": {map[string]string{
			"proc/self/cgroup": "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
		}, 0},
		"more than the machine has": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "99999999999999\n",
		}, 0},
		"nonsense": {map[string]string{"proc/self/cgroup": "\n::\nmemory\n0::../..\n", "sys/fs/cgroup/memory.max": "-1\nx"}, 0},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte(machine)}}
		for path, content := range test.files {
			root[path] = &fstest.MapFile{Data: []byte(content)}
		}
		r := readMemoryLimits(root)
		if r.container != test.want || r.system != 16384000<<10 {
			t.Errorf("%s: %+v, want a limit of %d", name, r, test.want)
		}
		data := (&memoryBudget{first: r, last: r}).forData()
		if want := r.container; want > 0 && (r.total() != want || data < int64(want/4) || data > int64(want/4*3)) {
			t.Errorf("%s: %d bytes are for data", name, data)
		}
	}
}

// With large values and a slow disk, both queues are full while the data are at their limit.
func TestDerivedLimitsFitTheContainer(t *testing.T) {
	for megabytes := uint64(128); megabytes <= 64<<10; megabytes *= 2 {
		r := memoryLimits{container: megabytes << 20}
		data := uint64((&memoryBudget{first: r, last: r}).forData())
		worst := 26<<20 + data + data/16 + data/8 + 2*uint64(r.forQueue()) + r.forLag()
		if r.forQueue() == 0 || r.forLag() == 0 || worst > r.container || data < r.container*45/100 {
			t.Errorf("in %d MB, the data may take %d MB and the process %d MB", megabytes, data>>20, worst>>20)
		}
	}
}

// exhaustedFS is the file system of a process that has no file descriptor left.
type exhaustedFS struct{}

func (exhaustedFS) Open(string) (fs.File, error) { return nil, syscall.EMFILE }

func TestResidentMemoryLeavesOutFiles(t *testing.T) {
	budget := memoryBudget{root: fstest.MapFS{"proc/self/status": {Data: []byte("VmRSS:\t    9000 kB\nRssAnon:\t    2048 kB\n")}}}
	if bytes, ok := budget.resident(); bytes != 2<<20 || !ok {
		t.Errorf("got %d, %v", bytes, ok)
	}
	budget.root = exhaustedFS{}
	if _, ok := budget.resident(); ok {
		t.Error("a file that cannot be read gives a measurement")
	}
}

func TestBudgetFollowsAResizedContainer(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "off") // leaves the limit of the test's own runtime alone
	limit := &fstest.MapFile{Data: []byte("134217728\n")}
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "sys/fs/cgroup/memory.max": limit}
	budget := newMemoryBudget(root, slog.New(slog.DiscardHandler))
	small := budget.measure()
	limit.Data = []byte("1073741824\n")
	large := budget.measure()
	if small.Limit != 60<<20 || large.Limit < 700<<20 || large.System != 1<<30 {
		t.Errorf("in 128 MB: %+v, in 1 GB: %+v", small, large)
	}
	budget.root = exhaustedFS{}
	if got := budget.measure(); got != large {
		t.Errorf("while the limit cannot be read: %+v", got)
	}
	budget.root = root
	limit.Data = []byte("max\n")
	if got := budget.measure(); got.Limit != 0 {
		t.Errorf("without a limit: %+v", got)
	}
}

func TestMemoryHighGetsAdviceAndEvictsNothing(t *testing.T) {
	var log strings.Builder
	b := newMemoryBudget(fstest.MapFS{
		"proc/meminfo":              {Data: []byte("MemTotal: 16384000 kB\n")},
		"proc/self/cgroup":          {Data: []byte("0::/\n")},
		"sys/fs/cgroup/memory.high": {Data: []byte("134217728\n")},
	}, slog.New(slog.NewTextHandler(&log, nil)))
	b.apply()
	if b.forData() != 0 || !strings.Contains(log.String(), "advised_maxmemory=62914560") {
		t.Errorf("the data may take %d bytes, and the log has %q", b.forData(), log.String())
	}
}

func TestHiddenParentLimitGetsAdviceAndEvictsNothing(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "off") // leaves the limit of the test's own runtime alone
	const unlimited = "9223372036854771712"
	for _, test := range []struct {
		own, hierarchical string
		forData           int64
		advised           bool
	}{
		{unlimited, "134217728", 0, true},
		{"268435456", "134217728", 150 << 20, true},
		{"134217728", "134217728", 60 << 20, false},
		{unlimited, unlimited, 0, false},
	} {
		var log strings.Builder
		b := newMemoryBudget(fstest.MapFS{
			"proc/meminfo":     {Data: []byte("MemTotal: 16384000 kB\n")},
			"proc/self/cgroup": {Data: []byte("4:memory:/task/container\n")},

			"sys/fs/cgroup/memory/memory.limit_in_bytes": {Data: []byte(test.own)},
			"sys/fs/cgroup/memory/memory.stat":           {Data: []byte("rss 4096\nhierarchical_memory_limit " + test.hierarchical)},
		}, slog.New(slog.NewTextHandler(&log, nil)))
		b.apply()
		if b.forData() != test.forData || strings.Contains(log.String(), "advised_maxmemory=62914560") != test.advised {
			t.Errorf("%+v: the data may take %d bytes, and the log has %q", test, b.forData(), log.String())
		}
	}
}

// On a host with many groups, the memory.stat of an ancestor takes the kernel long to compute.
func TestOnlyTheNearestMemoryStatIsRead(t *testing.T) {
	limits := readMemoryLimits(fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal: 16384000 kB\n")},
		"proc/self/cgroup": {Data: []byte("4:memory:/service\n")},

		"sys/fs/cgroup/memory/service/memory.stat": {Data: []byte("hierarchical_memory_limit 2000\nhierarchical_memsw_limit 3000\n")},
		"sys/fs/cgroup/memory/memory.stat":         {Data: []byte("hierarchical_memory_limit 1000\n")},
	})
	if limits.parent != 2000 {
		t.Errorf("the parent's limit is %d", limits.parent)
	}
}
