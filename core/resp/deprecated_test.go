package resp

import (
	"fmt"
	"testing"
)

func TestAppendLikeParsesOneRequest(t *testing.T) {
	const request = "*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nhello\r\n"
	opening, ok := NewOpening([]byte(request))
	if !ok {
		t.Fatal("NewOpening rejected the request")
	}
	var p Parser
	args, size := p.AppendLike(&opening, [][]byte{[]byte("earlier")}, []byte(request+request))
	if got := fmt.Sprintf("%s", args); got != "[earlier SET key hello]" || size != len(request) {
		t.Errorf("got %s and size %d, want the first request and size %d", got, size, len(request))
	}
	if args, size := p.AppendLike(&opening, nil, []byte(request[:len(request)-3])); size != 0 {
		t.Errorf("incomplete request: got %s and size %d, want size 0", args, size)
	}
}
