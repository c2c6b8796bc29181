// Command store is a key-value store whose data moves with its slots. Any process answers GET and
// PUT for /KEY. A new process gets its share of the data, and one that receives SIGTERM hands its
// data over before it exits. While a process is down, requests for its keys wait.
//
// "go run ./store -demo" runs a whole deployment under load. This file has all that concerns Ember.
package main

import (
	"context"
	"errors"
	"flag"
	"log" //nolint:depguard // for log.Fatal
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/memberhttp"
)

func main() {
	listen := flag.String("http", "127.0.0.1:8001", "address for clients")
	address := flag.String("member", "127.0.0.1:7001", "address for the other members")
	seeds := flag.String("seeds", "127.0.0.1:7001", "members to join, separated by commas")
	dir := flag.String("dir", "state", "directory for the data and the member's state")
	demo := flag.Bool("demo", false, "grow, replace and shrink a cluster of this program under load")
	flag.Parse()

	var err error
	if *demo {
		err = runDemo(os.Stdout, os.Args[0])
	} else {
		err = serve(*listen, *address, strings.Split(*seeds, ","), *dir)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func serve(httpAddress, address string, seeds []string, dir string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	data, err := openStore(filepath.Join(dir, "data"))
	if err != nil {
		return err
	}
	memberDir, logger := filepath.Join(dir, "member"), slog.Default()
	m, err := member.Start(ctx, member.Options{
		Address: address, Seeds: seeds, Dir: memberDir, Metadata: httpAddress, Logger: logger,
		Balance: true, // each member takes an equal share of the slots
		State:   &member.State{Export: data.export, Import: data.load, Drop: data.drop},
	})
	if err != nil {
		return err
	}
	defer m.Close()
	handler := &memberhttp.Handler{Member: m, Key: keyOf, Next: data}
	server := &http.Server{Addr: httpAddress, Handler: handler, ReadTimeout: 5 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-m.Done(): // its disk has failed
		return m.Close()
	case <-ctx.Done(): // SIGTERM
		leaving, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		return errors.Join(m.Leave(leaving), server.Shutdown(leaving))
	}
}
