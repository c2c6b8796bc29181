//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// resolveOften marks how each lookup of another host ends.
func resolveOften() {
	for range time.Tick(200 * time.Millisecond) {
		begun := time.Now()
		must(net.LookupHost("localhost"))
		must(net.LookupHost("a"))
		if time.Since(begun) > time.Millisecond {
			panic("the host's own names are slow")
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, err := net.DefaultResolver.LookupIPAddr(ctx, "b")
		cancel()
		failure, _ := errors.AsType[*net.DNSError](err)
		switch took := time.Since(begun); {
		case took > 1001*time.Millisecond:
			panic("a lookup has outlasted its context")
		case err == nil && took > 10*time.Millisecond:
			goroutines.Mark("slow")
		case err == nil:
			goroutines.Mark("fast")
		case failure.IsTimeout:
			goroutines.Mark("timeout")
		case failure.IsTemporary && !failure.IsNotFound:
			goroutines.Mark("temporary")
		}
	}
}

func TestDNSIsSlowAndFails(t *testing.T) {
	for _, isolated := range []bool{false, true} {
		t.Run(fmt.Sprint("isolated=", isolated), func(t *testing.T) {
			goroutines.Run(t, goroutines.Test{
				Hosts:   []goroutines.Host{{Name: "a", Main: resolveOften, Isolated: isolated}, {Name: "b", Main: func() { select {} }}},
				Faults:  often(sim.FaultPoint, 1e6, "slow-dns", "failing-dns"),
				Options: seeds(t, 4, "slow", "fast", "timeout", "temporary"),
			})
		})
	}
}

func TestAliasHasSeveralAddresses(t *testing.T) {
	all := hosts(func() {}, func() { must(net.Listen("tcp", ":80")) }, func() {
		a, b := must(net.LookupHost("a"))[0], must(net.LookupHost("b"))[0]
		for range 10 {
			time.Sleep(time.Second)
			switch got := must(net.LookupHost("Web.internal.")); {
			case slices.Equal(got, []string{a, b}):
				goroutines.Mark("a first")
			case slices.Equal(got, []string{b, a}):
				goroutines.Mark("b first")
			default:
				t.Errorf("the addresses are %v", got)
			}
			check(must(net.Dial("tcp", "web.internal:80")).Close()) // a refuses
		}
	})
	all[0].Aliases, all[1].Aliases = []string{"web.internal"}, []string{"web.internal"}
	goroutines.Run(t, goroutines.Test{Hosts: all, Faults: noFaults, Options: seeds(t, 1, "a first", "b first", "end of 2")})
}
