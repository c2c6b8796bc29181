// Command hashicorp is a key-value store on hashicorp/raft, with its log in bbolt and its snapshots
// in files. Its test runs it, and those libraries, unchanged in package sim/goroutines.
package main

import (
	"errors"
	"fmt"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	boltstore "github.com/hashicorp/raft-boltdb/v2"
)

func main() {
	self := must(os.Hostname())
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(self), "info"
	config.HeartbeatTimeout, config.ElectionTimeout = 500*time.Millisecond, 500*time.Millisecond
	if os.Getenv("TIMEOUTS") == "short" { // more elections in a run
		const timeout = 100 * time.Millisecond
		config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	}
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 2*time.Second, 10, 5

	var snapshots raft.SnapshotStore = must(raft.NewFileSnapshotStore(".", 2, os.Stderr))
	if os.Getenv("SNAPSHOTS") != "plain" {
		snapshots = durableSnapshots{snapshots}
	}
	logs := openLog("raft.db")
	network := must(raft.NewTCPTransport(self+":7000", nil, 3, 2*time.Second, os.Stderr))
	s := &server{keys: &keys{values: map[string]string{}}, localReads: os.Getenv("READS") == "local"}
	s.raft = must(raft.NewRaft(config, s.keys, logs, logs, snapshots, network))

	var cluster raft.Configuration
	for name := range strings.SplitSeq(os.Getenv("NODES"), ",") {
		cluster.Servers = append(cluster.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name + ":7000")})
	}
	if err := s.raft.BootstrapCluster(cluster).Error(); !errors.Is(err, raft.ErrCantBootstrap) {
		check(err)
	}
	http.HandleFunc("/keys/{key}", s.serveKey)
	http.HandleFunc("POST /leader/{node}", s.transferLeadership)
	log.Fatal(http.ListenAndServe(":80", nil))
}

// openLog opens the database. bbolt cannot open a file whose creation a power loss has interrupted,
// and it does not sync the directory, so a new database is created under another name.
func openLog(path string) *boltstore.BoltStore {
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		check(os.RemoveAll(path + ".new"))
		check(must(boltstore.NewBoltStore(path + ".new")).Close())
		check(os.Rename(path+".new", path))
	}
	syncDirectory(".")
	return must(boltstore.NewBoltStore(path))
}

// durableSnapshots corrects a raft.FileSnapshotStore. That syncs a snapshot's two files and the
// parent of its directory, but not the directory itself, so a power loss can remove the files after
// raft has compacted its log.
type durableSnapshots struct{ raft.SnapshotStore }

func (s durableSnapshots) Create(
	version raft.SnapshotVersion, index, term uint64, cluster raft.Configuration, clusterIndex uint64, network raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, cluster, clusterIndex, network)
	if err == nil {
		syncDirectory("snapshots/" + sink.ID() + ".tmp")
	}
	return sink, err
}

func syncDirectory(path string) {
	directory := must(os.Open(path))
	defer directory.Close()
	check(directory.Sync())
}

type server struct {
	raft *raft.Raft
	keys *keys
	// localReads is the planted bug: a leader answers GET from its own state, which may be stale.
	localReads bool
}

// serveKey passes a GET or PUT through the log.
func (s *server) serveKey(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	value, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if s.localReads && r.Method == http.MethodGet && s.raft.State() == raft.Leader {
		fmt.Fprint(w, s.keys.get(key))
		return
	}
	future := s.raft.Apply(command{Key: key, Put: r.Method == http.MethodPut, Value: string(value)}.encode(), time.Second)
	if err := future.Error(); err != nil {
		replyError(w, err)
		return
	}
	fmt.Fprint(w, future.Response())
}

func (s *server) transferLeadership(w http.ResponseWriter, r *http.Request) {
	node := r.PathValue("node")
	if err := s.raft.LeadershipTransferToServer(raft.ServerID(node), raft.ServerAddress(node+":7000")).Error(); err != nil {
		replyError(w, err)
	}
}

// replyError replies with the status 421 if the request had no effect.
func replyError(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		status = http.StatusMisdirectedRequest
	}
	http.Error(w, err.Error(), status)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
