package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestWritesSurvive(t *testing.T) {
	web, written := http.Client{Timeout: time.Second}, []string{}
	goroutines.Run(t, goroutines.Test{
		Hosts:   []goroutines.Host{{Name: "db", Package: ".", Env: []string{"NODES=db", "SYNC=" + os.Getenv("SYNC")}}},
		Clients: 1,
		Input:   func(_ *random.Stream, n int) []string { return []string{fmt.Sprint("http://db/key-", n)} },
		Client: func(inputs <-chan []string) { // runs amid the faults
			for in := range inputs {
				reply, err := web.Post(in[0], "text/plain", strings.NewReader("value"))
				if err == nil && reply.Body.Close() == nil && reply.StatusCode == http.StatusOK {
					written = append(written, in[0])
				}
			}
		},
		Recovered: func() error { // runs after them, until it returns nil
			for _, url := range written {
				if reply, err := web.Head(url); err != nil {
					return err
				} else if reply.ContentLength != int64(len("value")) {
					t.Fatal(url, "is lost")
				}
			}
			return nil
		},
	})
}
