// Command counter keeps counters, sharded and with two replicas each. Any process answers
// POST /KEY, which adds 1, and GET /KEY. Both reply with the count. The counters survive a power
// loss of all processes, unless you pass -durable=false.
//
// "go run ./counter -demo" grows a cluster under load, rolls it, and kills a zone. The function
// serve has all that concerns Ember.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/member/memberhttp"
	"github.com/ember-cluster/ember/member/replicated"
)

// config has the flags.
type config struct {
	http, member, seeds, dir, zone string
	durable                        bool
}

func main() {
	var c config
	flag.StringVar(&c.http, "http", "127.0.0.1:8001", "address for clients")
	flag.StringVar(&c.member, "member", "127.0.0.1:7001", "address for the other members")
	flag.StringVar(&c.seeds, "seeds", "127.0.0.1:7001", "members to join, separated by commas")
	flag.StringVar(&c.dir, "dir", "state", "directory for the member's identity and counters")
	flag.StringVar(&c.zone, "zone", "", "failure domain")
	flag.BoolVar(&c.durable, "durable", true, "keep the counters on disk too")
	fill := flag.Int("fill", 0, "with -demo, add so many MB of keys, and only kill and restart three processes")
	demo := flag.Bool("demo", false, "run a cluster of this program under load")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	var err error
	if *demo {
		err = runDemo(ctx, os.Stdout, os.Args[0], c.durable, *fill)
	} else {
		err = serve(ctx, c)
	}
	if stop(); err != nil {
		log.Fatal(err)
	}
}

// counts has the counters of one slot.
type counts map[string]int

func (c *counts) Export(w io.Writer) error { return json.NewEncoder(w).Encode(c) }
func (c *counts) Import(r io.Reader) error { return json.NewDecoder(r).Decode(c) }

// Apply adds 1 to the key that is the entry.
func (c *counts) Apply(entry []byte) []byte {
	if *c == nil {
		*c = counts{}
	}
	(*c)[string(entry)]++
	return strconv.AppendInt(nil, int64((*c)[string(entry)]), 10)
}

// keyOf leaves the path escaped, because JSON would change a key that is not valid UTF-8.
func keyOf(r *http.Request) string { return r.URL.EscapedPath() }

// serve runs the service until the context ends.
func serve(ctx context.Context, c config) error {
	m, err := replicated.Start(ctx, replicated.Options[counts]{
		Address: c.member, Seeds: strings.Split(c.seeds, ","), Dir: c.dir, Metadata: c.http, Zone: c.zone, Volatile: !c.durable,
		Secret: os.Getenv("COUNTER_SECRET"), Logger: slog.Default(),
	})
	if err != nil {
		return err
	}
	count := func(w http.ResponseWriter, r *http.Request) {
		var reply []byte
		var err error
		if key := keyOf(r); r.Method == http.MethodPost {
			reply, err = m.Write(r.Context(), key, []byte(key))
		} else {
			err = m.Read(r.Context(), key, func(c *counts) { reply = fmt.Append(nil, (*c)[key]) })
		}
		if err != nil {
			memberhttp.Error(w, r, err)
			return
		}
		fmt.Fprintf(w, "%s\n", reply)
	}
	mux := http.NewServeMux()
	mux.Handle("/", &memberhttp.Handler{Replicated: m, Key: keyOf, Next: http.HandlerFunc(count)})
	mux.HandleFunc("/-/ready", func(w http.ResponseWriter, r *http.Request) {
		if err := m.WaitInSync(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	server, failed := &http.Server{Addr: c.http, Handler: mux, ReadHeaderTimeout: 5 * time.Second}, make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err = <-failed:
	case <-m.Done(): // its disk has failed
	case <-ctx.Done():
	}
	err = errors.Join(err, m.Close()) // a primary hands over
	time.Sleep(time.Second)           //nolint:forbidigo // the others learn that it has stopped
	return errors.Join(err, server.Shutdown(context.Background()))
}
