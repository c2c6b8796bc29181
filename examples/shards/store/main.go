// Command store is a key-value store whose data moves with its slots. Any process answers GET and
// PUT for /KEY. A new process gets its share of the data, and one that receives SIGTERM hands its
// data over before it exits, unless it is told that it will restart. While a process is down,
// requests for its keys wait.
//
// "go run ./store -demo" runs a whole deployment under load, and kubernetes.yaml runs one in
// Kubernetes. This file and admin.go have all that concerns Ember.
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

// config has the flags.
type config struct {
	http, admin, member, seeds, dir, zone string
	restarts                              bool
}

func main() {
	var c config
	flag.StringVar(&c.http, "http", "127.0.0.1:8001", "address for clients")
	flag.StringVar(&c.admin, "admin", "", "address for the operator, who needs no password")
	flag.StringVar(&c.member, "member", "127.0.0.1:7001", "address for the other members")
	flag.StringVar(&c.seeds, "seeds", "127.0.0.1:7001", "members to join, separated by commas")
	flag.StringVar(&c.dir, "dir", "state", "directory for the data and the member's state")
	flag.StringVar(&c.zone, "zone", "", "failure domain")
	flag.BoolVar(&c.restarts, "restarts", false, "keep the data at SIGTERM, because the process returns with its directory")
	demo := flag.Bool("demo", false, "grow, replace and shrink a cluster of this program under load")
	flag.Parse()

	var err error
	if *demo {
		err = runDemo(os.Stdout, os.Args[0])
	} else {
		err = serve(c)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func serve(c config) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	data, err := openStore(filepath.Join(c.dir, "data"))
	if err != nil {
		return err
	}
	seeds, memberDir := strings.Split(c.seeds, ","), filepath.Join(c.dir, "member")
	m, err := member.Start(ctx, member.Options{
		Address: c.member, Seeds: seeds, Dir: memberDir, Metadata: c.http, Zone: c.zone,
		Balance: true, // each member takes an equal share of the slots
		State: &member.State{
			Export: data.export, Import: data.load, Drop: data.drop, Sync: data.sync,
		},
		Secret: os.Getenv("STORE_SECRET"), Logger: slog.Default(),
	})
	if err != nil {
		return err
	}
	defer m.Close()
	handler := &memberhttp.Handler{Member: m, Key: keyOf, Next: data}
	handler.Timeout = time.Minute // longer than a restart
	server := &http.Server{Addr: c.http, Handler: withReadiness(m, handler), ReadTimeout: 5 * time.Second}
	server.IdleTimeout = 2 * time.Minute // longer than the other members keep a connection
	failed := make(chan error, 3)
	go func() { failed <- server.ListenAndServe() }()
	if c.admin != "" {
		go func() { failed <- serveAdmin(c.admin, m) }()
	}
	go func() {
		<-m.Done()
		// A member that has left waits for SIGTERM. If it exited, it would be restarted and join again.
		if err := m.Close(); err != nil { // its disk has failed
			failed <- err
		}
	}()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done(): // SIGTERM
		return shutDown(m, server, c.restarts)
	}
}

// shutDown stops the member first, so that the server can still redirect the others.
func shutDown(m *member.Member, server *http.Server, restarts bool) (err error) {
	if !restarts && m.View().Cluster != "" {
		leaving, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err = m.Leave(leaving)
	}
	err = errors.Join(err, m.Close())
	time.Sleep(time.Second) //nolint:forbidigo // the others learn that it has stopped
	finishing, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(err, server.Shutdown(finishing))
}

const readyPath = "/-/ready"

// withReadiness answers the readiness probe: the member has started, and has not stopped or left.
func withReadiness(m *member.Member, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != readyPath {
			next.ServeHTTP(w, r)
			return
		}
		select {
		case <-m.Done():
			http.Error(w, "the member has stopped", http.StatusServiceUnavailable)
		default:
		}
	})
}
