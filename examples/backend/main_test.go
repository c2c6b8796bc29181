package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/redis/go-redis/v9"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func send(method, url string) (string, error) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return "", err
	}
	response, err := (&http.Client{Timeout: time.Second}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(string(reply))
	}
	return string(reply), err
}

// TestBackend checks that no acknowledged order is lost while two instances and their Redis fail.
func TestBackend(t *testing.T) {
	embertest.Sweep(t, 5, embertest.Options{Replicas: 2}, func(t *testing.T, c *embertest.Sim) {
		instances := []string{"api-1", "api-2"}
		for _, name := range instances {
			c.BootPackage(name, ".", "--name", name, "--redis", strings.Join(c.Addrs(), ","))
		}
		var acknowledged []string
		order := func(instance, id string) error {
			reply, err := send("POST", "http://"+instance+"/orders/"+id)
			if err == nil && reply != instance {
				t.Fatalf("%s calls itself %s", instance, reply)
			}
			if err == nil {
				acknowledged = append(acknowledged, id)
			}
			return err
		}

		c.Chaos(10 * time.Second)
		for n, start := 0, time.Now(); time.Since(start) < 10*time.Second; n++ {
			order(instances[n%2], fmt.Sprint(n)) // it may fail
			<-time.After(100 * time.Millisecond)
		}
		c.Heal()

		for _, instance := range instances {
			for limit := time.Now().Add(time.Minute); order(instance, "last") != nil; <-time.After(time.Second) {
				if time.Now().After(limit) {
					t.Fatalf("%s does not recover", instance)
				}
			}
			metrics, err := send("GET", "http://"+instance+"/metrics")
			for _, name := range []string{"orders_total", "redis_connections", "go_goroutines", "process_open_fds"} {
				if !strings.Contains(metrics, "\n"+name+" ") {
					t.Errorf("the metrics of %s lack %s (%v)", instance, name, err)
				}
			}
		}
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
		for _, id := range acknowledged {
			if stored, err := db.SIsMember(t.Context(), "orders", id).Result(); !stored {
				t.Errorf("order %s is lost (%v)", id, err)
			}
		}
	})
}
