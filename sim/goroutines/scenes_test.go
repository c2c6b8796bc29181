//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

// A scene has a server on host a and a client on host b, under the faults of a plan. The server
// runs only in the first boot of its host.
type scene struct {
	server func()
	client func() string
	plan   string
	// want is the client's result on Linux, and the second at which it comes.
	want string
	// version is that of the saved run, unless it is the current one.
	version string
}

func rest() { time.Sleep(24 * time.Hour) }

func acceptAndRest() {
	must(must((&net.ListenConfig{KeepAlive: -1}).Listen(context.Background(), "tcp", ":80")).Accept())
	rest()
}

// connect returns a connection without keep-alive, once the faults at the first second have begun.
func connect() *net.TCPConn {
	c := dial("a:80")
	check(c.SetKeepAlive(false))
	time.Sleep(2 * time.Second)
	return c
}

func readToEnd() string {
	data, err := io.ReadAll(connect())
	return say(len(data), err)
}

func writeAndRead() string {
	c := connect()
	return say(writeByte(c), readByte(c))
}

func probeAndRead() string {
	c := dial("a:80")
	check(c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3}))
	return say(readByte(c))
}

func dialLate() string {
	time.Sleep(2 * time.Second)
	return say(errorOf(net.Dial("tcp", "a:80")))
}

func sendHalf() {
	must(accept(":80").Write([]byte("half")))
	rest()
}

// answerGroup answers the first datagram that a socket receives.
func answerGroup(c *net.UDPConn) {
	n, from, err := c.ReadFrom(make([]byte, 3000))
	check(err)
	must(c.WriteTo(fmt.Append(nil, n), from))
	rest()
}

func askGroup(group string) func() string {
	return func() string {
		c, answer := must(net.ListenPacket("udp", ":0")), make([]byte, 10)
		must(c.WriteTo(make([]byte, 2000), must(net.ResolveUDPAddr("udp", group))))
		c.SetDeadline(time.Now().Add(time.Second))
		n, from, err := c.ReadFrom(answer)
		return say(string(answer[:n]), from, err)
	}
}

func listenForGroup() { answerGroup(must(net.ListenUDP("udp", &net.UDPAddr{Port: 53}))) }

const (
	partitioned = "1s partition hosts=a for=2h"
	rebooted    = "1s crash hosts=a for=9s"
)

var scenes = map[string]scene{
	"kill is EOF":           {server: sendHalf, client: readToEnd, plan: "1s kill hosts=a for=2h", want: "4 <nil> at 2s"},
	"a fault in version 1":  {server: sendHalf, client: readToEnd, plan: "3s kill hosts=a for=2h", version: "1", want: "4 <nil> at 3s"},
	"an input in version 2": {server: sendHalf, client: readToEnd, plan: "3s input a SIGTERM", version: "2", want: "4 <nil> at 3s"},
	"kill with unread data": {
		server: acceptAndRest, client: writeAndRead, plan: "3s kill hosts=a for=2h", want: "<nil> ECONNRESET at 3s",
	},
	"kill before accept": {
		server: func() { defer must(net.Listen("tcp", ":80")).Close(); rest() },
		client: readToEnd, plan: "3s kill hosts=a for=2h", want: "0 ECONNRESET at 3s",
	},
	"a reader unblocks the writer": {
		server: func() { must(accept(":80").Write(make([]byte, 3<<20))) }, client: readToEnd, want: "3145728 <nil> at 2s",
	},
	"write and exit": {
		server: func() { must(accept(":80").Write(make([]byte, 500_000))) }, client: readToEnd, want: "500000 <nil> at 2s",
	},
	"write, close and exit in a partition": {
		server: func() {
			c := accept(":80")
			time.Sleep(2 * time.Second)
			must(c.Write(make([]byte, 500_000)))
			c.Close()
		},
		client: readToEnd, plan: "1s partition hosts=a for=10s", want: "500000 <nil> at 14s",
	},
	"read, reply and exit": {
		server: func() {
			c := accept(":80")
			must(c.Write(must(io.ReadAll(c))))
		},
		client: func() string {
			c := connect()
			return say(writeByte(c), c.CloseWrite(), say(io.ReadAll(c)))
		},
		want: "<nil> <nil> [120] <nil> at 2s",
	},
	"an idle connection misses a reboot": {server: acceptAndRest, client: readToEnd, plan: rebooted, want: "still waiting"},
	"an idle connection misses a lost reset": {
		server: func() {
			check(accept(":80").SetLinger(0))
			time.Sleep(2 * time.Second)
		},
		client: readToEnd, plan: "1s partition hosts=a for=5s", want: "still waiting",
	},
	"a write finds a reboot":    {server: acceptAndRest, client: writeAndRead, plan: rebooted, want: "<nil> ECONNRESET at 15s"},
	"keep-alive finds a reboot": {server: acceptAndRest, client: probeAndRead, plan: "1s crash hosts=a for=1.5s", want: "ECONNRESET at 3s"},
	"a blocked writer finds a reboot": {
		server: acceptAndRest, plan: "3s crash hosts=a for=8s", want: "ECONNRESET at 12s",
		client: func() string { return say(errorOf(connect().Write(make([]byte, 8<<20)))) },
	},
	"a write times out": {server: acceptAndRest, client: writeAndRead, plan: partitioned, want: "<nil> ETIMEDOUT at 15m27s"},
	"a write to a dead host": {
		server: acceptAndRest, client: writeAndRead, plan: "1s crash hosts=a for=2h", want: "<nil> ETIMEDOUT at 15m27s",
	},
	"a write without acknowledgements": {
		server: acceptAndRest, client: writeAndRead, plan: "1s partition-one-way hosts=a for=2h", want: "<nil> ETIMEDOUT at 15m27s",
	},
	"user timeout": {
		server: acceptAndRest, plan: partitioned, want: "<nil> ETIMEDOUT at 9s",
		client: func() string {
			c := connect()
			check(unix.SetsockoptInt(descriptorOf(c), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 7000))
			return say(writeByte(c), readByte(c))
		},
	},
	"keep-alive times out":        {server: acceptAndRest, client: probeAndRead, plan: partitioned, want: "ETIMEDOUT at 5s"},
	"keep-alive survives a pause": {server: acceptAndRest, client: probeAndRead, plan: "1s pause hosts=a for=1m", want: "still waiting"},
	"a dial times out":            {server: acceptAndRest, client: dialLate, plan: partitioned, want: "ETIMEDOUT at 2m9s"},
	"a dial to no host": {
		server: rest, client: func() string { return say(errorOf(net.Dial("tcp", "10.9.9.9:80"))) }, want: "ETIMEDOUT at 2m7s",
	},
	"a dial outlasts a partition": {server: acceptAndRest, client: dialLate, plan: "1s partition hosts=a for=20s", want: "<nil> at 33s"},
	"a dial waits for the power":  {server: acceptAndRest, client: dialLate, plan: rebooted, want: "ECONNREFUSED at 17s"},

	"broadcast":            {server: listenForGroup, client: askGroup("255.255.255.255:53"), want: "2000 10.0.0.1:53 <nil> at 0s"},
	"broadcast to the /8":  {server: listenForGroup, client: askGroup("10.255.255.255:53"), want: "2000 10.0.0.1:53 <nil> at 0s"},
	"multicast, no member": {server: listenForGroup, client: askGroup("224.0.0.251:53"), want: "<nil> deadline at 1s"},
	"multicast": {
		server: func() {
			answerGroup(must(net.ListenMulticastUDP("udp", nil, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 53})))
		},
		client: askGroup("224.0.0.251:53"), want: "2000 10.0.0.1:53 <nil> at 0s",
	},
}

func TestTwoHostsAsOnLinux(t *testing.T) {
	if name := os.Getenv("SCENE"); name != "" {
		performScene(t, name)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(scenes)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, path := scenes[name], filepath.Join(t.TempDir(), "scene.sim")
			script := sim.Script{Program: "goroutines", Version: "3", Scenario: "TestTwoHostsAsOnLinux", Seed: 1}
			if s.version != "" {
				script.Version = s.version
			}
			check(os.WriteFile(path, []byte(script.String()+"set run duration=1h\n"+s.plan+"\n"), 0o644))
			_, output := rerun(script.Scenario, "SCENE="+name, "SIM_REPLAY="+path)
			if match := resultOrVerdict.FindStringSubmatch(output); match == nil {
				t.Error(output)
			} else if got := match[1] + match[2]; got != s.want {
				t.Errorf("got %q, want %q", got, s.want)
			}
		})
	}
}

func performScene(t *testing.T, name string) {
	goroutines.Run(t, goroutines.Test{Hosts: []goroutines.Host{
		{Name: "a", Main: sceneServer, Isolated: true, Args: []string{name}},
		{Name: "b", Main: sceneClient, Isolated: true, Args: []string{name}},
	}})
}

func sceneServer() {
	if errorOf(os.Stat("/booted")) == nil {
		rest()
	}
	check(os.Mkdir("/booted", 0o755))
	go unix.Sync()
	scenes[os.Args[1]].server()
}

func sceneClient() {
	start := time.Now()
	time.AfterFunc(30*time.Minute, func() { fmt.Fprintln(os.Stdout, "RESULT still waiting") })
	result := scenes[os.Args[1]].client()
	fmt.Fprintln(os.Stdout, "RESULT", result, "at", time.Since(start).Round(time.Second))
	rest()
}
