package engine

import (
	"crypto/subtle"
	"io"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestBugAtomicFunction(t *testing.T) {
	var count int32
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() { atomic.StoreInt32(&count, atomic.LoadInt32(&count)+1) })
	}
	if both.Wait(); count != 2 {
		t.Error("an update was lost")
	}
}

// The value that each sender sends lies in its closure, beside the channel.
func TestBugSecondSender(t *testing.T) {
	answers := make(chan int)
	for replica := range 2 {
		go func() { answers <- replica }()
	}
	<-answers
}

func TestBugAfterLongSetup(t *testing.T) {
	var migrated atomic.Int32
	for migrated.Add(1) < 300 {
		time.Sleep(time.Microsecond)
	}
	var listens atomic.Bool
	go listens.Store(true)
	if time.Sleep(400 * time.Microsecond); !listens.Load() {
		t.Error("nobody listens")
	}
}

func TestBugSelect(t *testing.T) {
	stop, jobs := make(chan bool), make(chan bool, 1)
	close(stop)
	select { // this choice does not matter
	case <-stop:
	case <-stop:
	}
	select {
	case <-time.After(time.Second):
	case <-stop:
	case jobs <- true:
		t.Error("a job after the stop")
	}
}

// Only a switch at the second Add fails it, whose name the atomic function must not change.
func TestSavedSwitch(t *testing.T) {
	var calls int32
	var step atomic.Int32
	seen := make(chan int32)
	go func() { seen <- step.Load() }()
	atomic.AddInt32(&calls, 1)
	step.Add(1)
	step.Add(1)
	if <-seen == 1 {
		t.Error("seen halfway")
	}
}

// dialEcho returns a connection to a goroutine that sends back what it reads.
func dialEcho(t *testing.T) net.Conn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, _ := net.Dial("tcp", listener.Addr().String())
	server, _ := listener.Accept()
	go io.Copy(io.MultiWriter(server), io.MultiReader(server))
	t.Cleanup(func() { client.Close() })
	return client
}

func TestSoundStackDump(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	dialEcho(t)
	time.Sleep(time.Second)
	dump := make([]byte, 1<<16)
	dump = dump[:runtime.Stack(dump, true)]
	for _, top := range []string{"os/signal.signal_recv", "internal/poll.runtime_pollWait"} {
		if !strings.Contains(string(dump), "]:\n"+top+"(") {
			t.Errorf("%s is on top of no stack:\n%s", top, dump)
		}
	}
}

func TestSoundTimedLoop(t *testing.T) {
	conn, data, trips := dialEcho(t), []byte{1}, 0
	for end := time.Now().Add(150 * time.Millisecond); time.Now().Before(end); trips++ {
		conn.Write(data)
		conn.Read(data)
	}
	if trips < 1500 || trips > 3500 {
		t.Error(trips, "round trips in 150 ms")
	}
}

// The compiler inlines this call, which ends in an intrinsic without a body of its own.
func TestSoundIntrinsic(t *testing.T) {
	if subtle.ConstantTimeByteEq(t.Name()[0], 'T') != 1 {
		t.Error("equal bytes differ")
	}
}
