package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
)

func TestSmallMessagesOfAStreamAreJoined(t *testing.T) {
	on := func(stream core.StreamID, text string) core.Effect {
		return core.Effect{Kind: core.SendStream, Stream: stream, Bytes: []byte(text)}
	}
	effects := []core.Effect{
		on(2, "a"), on(1, "b"), on(2, "c"), on(1, "d"), on(2, strings.Repeat("L", maxJoined)), on(2, "e"), on(2, "f"),
		{Kind: core.CloseStream, Stream: 1}, on(2, "later"),
	}
	var sent []string
	rest := new(streamJoiner).sendLeading(effects, func(stream core.StreamID, data []byte) {
		sent = append(sent, fmt.Sprintf("%d:%.3s", stream, data))
	})
	if want := []string{"1:bd", "2:ac", "2:LLL", "2:ef"}; !slices.Equal(sent, want) || len(rest) != 2 {
		t.Errorf("sent %q and left %d effects, want %q and 2", sent, len(rest), want)
	}
}
