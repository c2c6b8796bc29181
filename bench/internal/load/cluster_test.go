package load

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// redirectingNode starts a server that replies with answer's results, and returns its port.
func redirectingNode(t *testing.T, answer func(request string) string) (port int) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer connection.Close()
				buffer := make([]byte, 4096)
				for {
					n, err := connection.Read(buffer)
					if err != nil {
						return
					}
					if _, err := connection.Write([]byte(answer(string(buffer[:n])))); err != nil {
						return
					}
				}
			}()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

// Clients follow redirects, send ASKING only after ASK, remember MOVED, and count other errors.
func TestClientsOfAClusterFollowRedirects(t *testing.T) {
	var moved, asked, served atomic.Int32
	second := redirectingNode(t, func(request string) string {
		if strings.Contains(request, "ASKING") {
			asked.Add(1)
			return "+OK\r\n"
		}
		if served.Add(1)%10 == 0 {
			return "-MISCONF the disk is full\r\n"
		}
		return "+OK\r\n"
	})
	first := redirectingNode(t, func(request string) string {
		kind := "MOVED"
		if moved.Add(1) <= 5 {
			kind = "ASK"
		}
		return fmt.Sprintf("-%s 1 127.0.0.1:%d\r\n", kind, second)
	})
	l := Cluster{Keys: 1, ValueSize: 8, Connections: 2, Rate: 200}
	sample, err := l.Run(t.Context(), first, func(ctx context.Context) error {
		// About 100 requests belong to the warm-up.
		for served.Load() < 150 && ctx.Err() == nil {
			<-time.After(10 * time.Millisecond)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if asked.Load() != 5 || moved.Load() > 7 {
		t.Errorf("%d requests come to the wrong node, %d go on with ASKING, %d are served", moved.Load(), asked.Load(), served.Load())
	}
	if sample.Errors != int(served.Load()/10) || sample.Rate == 0 || sample.P99 > sample.Longest {
		t.Errorf("%+v, with %d errors", sample, served.Load()/10)
	}
}
