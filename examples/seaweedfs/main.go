// Command seaweedfs is a key-value store on github.com/seaweedfs/raft and its gRPC transport. Reads go
// through the log, like writes.
package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/seaweedfs/raft"
	"github.com/seaweedfs/raft/protobuf"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const raftPort = ":7000"

// A command sets a key unless Value is empty, and returns the key's value.
type command struct{ Key, Value string }

func (*command) CommandName() string { return "kv" }

// Apply needs no lock, because the library applies one command at a time.
func (c *command) Apply(context raft.Context) (any, error) {
	values := context.Server().Context().(map[string]string)
	if c.Value != "" {
		values[c.Key] = c.Value
	}
	return values[c.Key], nil
}

func main() { exit(serve(os.Getenv("NAME"), strings.Split(os.Getenv("NODES"), ","))) }

func exit(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func serve(name string, nodes []string) error {
	node, err := start(name, nodes)
	if err != nil {
		return err
	}
	http.HandleFunc("POST /bootstrap", func(w http.ResponseWriter, _ *http.Request) {
		if node.IsLogEmpty() {
			perform(w, node, &raft.DefaultJoinCommand{Name: name, ConnectionString: name + raftPort})
		}
	})
	http.HandleFunc("/keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		perform(w, node, &command{r.PathValue("key"), string(value)})
	})
	return http.ListenAndServe(":80", nil)
}

// start starts the node, and serves its peers.
func start(name string, nodes []string) (raft.Server, error) {
	raft.RegisterCommand(&command{})
	transport := raft.NewGrpcTransporter(grpc.WithTransportCredentials(insecure.NewCredentials()))
	node, err := raft.NewServer(name, ".", transport, nil, map[string]string{}, name+raftPort)
	if err != nil {
		return nil, err
	}
	node.SetHeartbeatInterval(200 * time.Millisecond)
	node.SetElectionTimeout(time.Second)
	if err := node.Init(); err != nil {
		return nil, err
	}
	for _, peer := range nodes {
		if err := node.AddPeer(peer, peer+raftPort); err != nil {
			return nil, err
		}
	}
	listener, err := net.Listen("tcp", raftPort)
	if err != nil {
		return nil, err
	}
	peers := grpc.NewServer()
	protobuf.RegisterRaftServer(peers, raft.NewGrpcServer(node))
	go func() { exit(peers.Serve(listener)) }()
	return node, node.Start()
}

func perform(w http.ResponseWriter, node raft.Server, c raft.Command) {
	switch reply, err := node.Do(c); {
	case errors.Is(err, raft.NotLeaderError):
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	case err != nil || reply == nil: // a leader that steps down returns neither
		http.Error(w, fmt.Sprint("the outcome is unknown: ", err), http.StatusServiceUnavailable)
	default:
		fmt.Fprint(w, reply)
	}
}
