// Command etcd runs one member of an etcd cluster through package embed. Its test runs three of
// them, and etcd's own client, unchanged in package sim/goroutines.
package main

import (
	"context"
	"log" //nolint:depguard // for log.Fatal
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	self, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	member, err := embed.StartEtcd(configure(self, strings.Split(os.Getenv("NODES"), ",")))
	if err != nil {
		log.Fatal(err)
	}
	select {
	case <-stop.Done():
		member.Close()
	case <-member.Server.StopNotify():
	case err := <-member.Err():
		log.Fatal(err)
	}
}

func configure(self string, nodes []string) *embed.Config {
	address := func(host string) []url.URL { return []url.URL{{Scheme: "http", Host: host}} }
	var peers []string
	for _, name := range nodes {
		peers = append(peers, name+"=http://"+name+":2380")
	}
	config := embed.NewConfig()
	config.Name, config.Dir, config.InitialCluster = self, "data", strings.Join(peers, ",")
	config.ListenClientUrls, config.AdvertiseClientUrls = address("0.0.0.0:2379"), address(self+":2379")
	config.ListenPeerUrls, config.AdvertisePeerUrls = address("0.0.0.0:2380"), address(self+":2380")
	// The sizes are small, so that short runs send snapshots and no file grows by 16 MB.
	config.SnapshotCount, config.SnapshotCatchUpEntries, config.QuotaBackendBytes = 20, 5, 512<<10
	config.UnsafeNoFsync = os.Getenv("SYNC") == "off" // the planted bug
	return config
}
