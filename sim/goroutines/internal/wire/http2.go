package wire

import (
	"encoding/binary"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/story"
)

// preface is what a client of HTTP/2 writes first. Frames follow, as in RFC 9113:
//
//	length (3 bytes) | type | flags | stream (4 bytes) | payload
//
// This package reads them itself, because an import of x/net would change each user's go.mod, and
// perhaps the version of x/net that the user tests.
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

const (
	frameHeaderSize = 9

	frameData, frameHeaders, frameReset, frameContinuation = 0x0, 0x1, 0x3, 0x9
	flagEndHeaders, flagPadded, flagPriority               = 0x4, 0x8, 0x20
)

// A headerSource makes decoders of HPACK, one for each direction of a connection.
type headerSource interface {
	EmberHeaderDecoder() func(block []byte) (map[string]string, error)
}

// hpack is nil unless the standard library is patched. See overlay/_added/net/http/ember_hpack.go.
var hpack, _ = any(http.Protocols{}).(headerSource)

// An http2Decoder follows one connection. Its arrays have the client's element first.
type http2Decoder struct {
	exchanges []*story.Exchange
	streams   map[uint32]*stream
	ends      [2]end
	// at and sender are those of the current write.
	at     time.Duration
	sender int
}

const client, server = 0, 1

// An end has the state of one direction.
type end struct {
	unread []byte
	block  []byte // of header fields, until its last frame
	decode func(block []byte) (map[string]string, error)
}

type stream struct {
	call   *story.Exchange
	isGRPC bool
	// unread has the start of the next message of gRPC, and messages counts the complete ones.
	unread   [2][]byte
	messages [2]int
}

func decodeHTTP2(writes []story.Write) []story.Exchange {
	if hpack == nil {
		return nil
	}
	d := &http2Decoder{streams: map[uint32]*stream{}}
	for i := range d.ends {
		d.ends[i].decode = hpack.EmberHeaderDecoder()
	}
	skipped := 0 // of the preface
	for _, w := range writes {
		data := w.Data
		d.at, d.sender = w.At, server
		if !w.IsReply {
			n := min(len(preface)-skipped, len(data))
			d.sender, data, skipped = client, data[n:], skipped+n
		}
		if !d.readFrames(data) {
			break
		}
	}
	exchanges := []story.Exchange{}
	for _, e := range d.exchanges {
		exchanges = append(exchanges, *e)
	}
	return exchanges
}

// readFrames reads the frames that a write completes, and reports whether they are valid.
func (d *http2Decoder) readFrames(data []byte) bool {
	e := &d.ends[d.sender]
	e.unread = append(e.unread, data...)
	for len(e.unread) >= frameHeaderSize {
		size := frameHeaderSize + int(binary.BigEndian.Uint32(e.unread)>>8)
		if len(e.unread) < size {
			break
		}
		kind, flags, id := e.unread[3], e.unread[4], binary.BigEndian.Uint32(e.unread[5:])&math.MaxInt32
		payload, ok := unpad(kind, flags, e.unread[frameHeaderSize:size])
		e.unread = e.unread[size:]
		if !ok || !d.readFrame(kind, flags, id, payload) {
			return false
		}
	}
	return true
}

// unpad removes the padding and the priority from the payload of a frame.
func unpad(kind, flags byte, payload []byte) (_ []byte, ok bool) {
	const prioritySize = 5
	start, end := 0, len(payload)
	if (kind == frameData || kind == frameHeaders) && flags&flagPadded != 0 && end > 0 {
		start, end = 1, end-int(payload[0])
	}
	if kind == frameHeaders && flags&flagPriority != 0 {
		start += prioritySize
	}
	if start > end {
		return nil, false
	}
	return payload[start:end], true
}

func (d *http2Decoder) readFrame(kind, flags byte, id uint32, payload []byte) (ok bool) {
	e, s := &d.ends[d.sender], d.streams[id]
	switch {
	case kind == frameHeaders, kind == frameContinuation:
		e.block = append(e.block, payload...)
		if flags&flagEndHeaders == 0 {
			return true
		}
		header, err := e.decode(e.block)
		if err != nil {
			return false
		}
		e.block = nil
		d.readHeaders(id, header)
	case s == nil:
	case kind == frameData:
		d.readData(s, payload)
	case kind == frameReset && s.call.End == 0:
		d.fail(s, [...]string{client: "the client gives up", server: "the server resets the stream"}[d.sender])
	}
	return true
}

func (d *http2Decoder) readHeaders(id uint32, header map[string]string) {
	switch s, status := d.streams[id], header["grpc-status"]; {
	case s == nil && d.sender == client:
		s = &stream{call: &story.Exchange{At: d.at, Name: header[":method"] + " " + header[":path"]}}
		if s.isGRPC = strings.HasPrefix(header["content-type"], "application/grpc"); s.isGRPC {
			s.call.Name = strings.TrimPrefix(header[":path"], "/")
		}
		d.streams[id], d.exchanges = s, append(d.exchanges, s.call)
	case s == nil, d.sender == client:
	case status != "" && status != "0":
		message, _ := url.PathUnescape(header["grpc-message"]) // the code says enough
		d.fail(s, strings.TrimSuffix("error "+status+": "+message, ": "))
	case status == "0" && s.call.End == 0:
		s.call.End = d.at
	case header[":status"] != "" && (!s.isGRPC || header[":status"] != "200"):
		s.call.End, s.call.Status, s.call.HasFailed = d.at, header[":status"], header[":status"] >= "500"
	}
}

// fail ends a stream with an error. That is a further message if the call already has a reply.
func (d *http2Decoder) fail(s *stream, status string) {
	if s.call.End == 0 {
		s.call.End, s.call.Status, s.call.HasFailed = d.at, status, true
		return
	}
	d.addFurther(s, []byte(status)).HasFailed = true
}

func (d *http2Decoder) readData(s *stream, data []byte) {
	const prefixSize = 5 // a flag for compression, and the length
	if !s.isGRPC {
		body := [...]*[]byte{client: &s.call.Body, server: &s.call.Reply}[d.sender]
		*body = append(*body, data...)
		return
	}
	unread := append(s.unread[d.sender], data...)
	for len(unread) >= prefixSize {
		size := prefixSize + int64(binary.BigEndian.Uint32(unread[1:]))
		if int64(len(unread)) < size {
			break
		}
		message := unread[prefixSize:size]
		if unread[0] != 0 {
			message = []byte("compressed")
		}
		unread = unread[size:]
		s.messages[d.sender]++
		isFirst := s.messages[d.sender] == 1 && (d.sender == server || s.call.End == 0)
		switch {
		case !isFirst:
			d.addFurther(s, message)
		case d.sender == server:
			s.call.End, s.call.Reply = d.at, message
		default:
			s.call.At, s.call.Body = d.at, message
		}
	}
	s.unread[d.sender] = unread
}

func (d *http2Decoder) addFurther(s *stream, message []byte) *story.Exchange {
	e := &story.Exchange{At: d.at, Name: s.call.Name, Body: message, IsFurther: true, IsReply: d.sender == server}
	d.exchanges = append(d.exchanges, e)
	return e
}
