package wire

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/story"
	"pgregory.net/rapid"
)

// A conversation builds the writes of a connection, one each millisecond.
type conversation struct {
	writes []story.Write
}

func (c *conversation) write(sender int, data string) {
	at := time.Duration(len(c.writes)+1) * time.Millisecond
	c.writes = append(c.writes, story.Write{At: at, IsReply: sender == server, Data: []byte(data)})
}

func (c *conversation) frame(sender int, kind, flags byte, id uint32, payload string) {
	header := binary.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	c.write(sender, string(binary.BigEndian.AppendUint32(append(header, flags), id))+payload)
}

// jsonHeaders stands in for HPACK, which only a patched build has. TestTrafficIsReported in package
// goroutines tests that.
type jsonHeaders struct{}

func init() { hpack = jsonHeaders{} }

func (jsonHeaders) EmberHeaderDecoder() func([]byte) (map[string]string, error) {
	return func(block []byte) (header map[string]string, err error) {
		err = json.Unmarshal(block, &header)
		return header, err
	}
}

func encode(fields ...string) string {
	header := map[string]string{}
	for i := 0; i < len(fields); i += 2 {
		header[fields[i]] = fields[i+1]
	}
	block, _ := json.Marshal(header)
	return string(block)
}

func (c *conversation) headers(sender int, id uint32, fields ...string) {
	c.frame(sender, frameHeaders, flagEndHeaders, id, encode(fields...))
}

func (c *conversation) message(sender int, id uint32, text string) {
	c.frame(sender, frameData, 0, id, string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(text))))+text)
}

func describe(writes []story.Write) (text string) {
	for _, e := range Decode(writes) {
		text += fmt.Sprintf("%v %s %q", e.At, e.Name, e.Body)
		if e.IsFurther {
			text += fmt.Sprintf(" from the server: %t\n", e.IsReply)
		} else {
			text += fmt.Sprintf(" → %v %q %q failed: %t\n", e.End, e.Status, e.Reply, e.HasFailed)
		}
	}
	return text
}

func http2Writes() []story.Write {
	const frameSettings = 0x4
	c := &conversation{}
	call := func(id uint32) { c.headers(client, id, ":path", "/Raft/Vote", "content-type", "application/grpc") }
	c.frame(server, frameSettings, 0, 0, "")
	c.write(client, preface)
	call(1)
	c.message(client, 1, "first")
	call(3)
	c.headers(server, 1, ":status", "200")
	c.message(server, 1, "yes")
	c.message(client, 1, "second")
	c.message(server, 1, "no")
	c.headers(server, 3, ":status", "200", "grpc-status", "14", "grpc-message", "not%20now")
	call(5)
	c.frame(client, frameReset, 0, 5, "\x00\x00\x00\x08")
	block := encode(":method", "PUT", ":path", "/keys/a")
	c.frame(client, frameHeaders, flagPadded|flagPriority, 7, "\x02prior"+block[:3]+"\x00\x00")
	c.frame(client, frameContinuation, flagEndHeaders, 7, block[3:])
	c.frame(client, frameData, 0, 7, "19")
	c.headers(server, 7, ":status", "503")
	call(9)
	return c.writes
}

func TestHTTP2(t *testing.T) {
	const want = `4ms Raft/Vote "first" → 7ms "" "yes" failed: false
5ms Raft/Vote "" → 10ms "error 14: not now" "" failed: true
8ms Raft/Vote "second" from the server: false
9ms Raft/Vote "no" from the server: true
11ms Raft/Vote "" → 12ms "the client gives up" "" failed: true
14ms PUT /keys/a "19" → 16ms "503" "" failed: true
17ms Raft/Vote "" → 0s "" "" failed: false
`
	var bytewise []story.Write
	for _, w := range http2Writes() {
		for i := range w.Data {
			bytewise = append(bytewise, story.Write{At: w.At, IsReply: w.IsReply, Data: w.Data[i : i+1]})
		}
	}
	if whole, split := describe(http2Writes()), describe(bytewise); whole != want || split != want {
		t.Errorf("got:\n%s\nand byte by byte:\n%s", whole, split)
	}
}

func TestHTTP1(t *testing.T) {
	c := &conversation{}
	c.write(client, "PUT /a HTTP/1.1\r\nHost: n1\r\nContent-Length: 2\r\n\r\n19")
	c.write(server, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\n")
	c.write(server, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	c.write(client, "GET /a HTTP/1.1\r\nHost: n1\r\n\r\n")
	const want = `1ms PUT /a "19" → 3ms "200" "ok" failed: false
4ms GET /a "" → 0s "" "" failed: false
`
	if got := describe(c.writes); got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestOtherProtocolsHaveNoExchanges(t *testing.T) {
	if got := Decode([]story.Write{{Data: []byte("\x16\x03\x01 hello\r\n")}}); got != nil {
		t.Errorf("got %+v", got)
	}
}

func TestDamagedFramesKeepTheEarlierCalls(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		writes := http2Writes()
		const intact = 4 // up to the first message
		damaged := writes[rapid.IntRange(intact, len(writes)-1).Draw(t, "write")].Data
		damaged[rapid.IntRange(0, len(damaged)-1).Draw(t, "offset")] = rapid.Byte().Draw(t, "byte")
		if got := Decode(writes); len(got) == 0 || string(got[0].Body) != "first" {
			t.Fatalf("got %+v", got)
		}
	})
}
