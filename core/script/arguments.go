package script

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/lua"
	"github.com/ember-cluster/ember/core/resp"
)

// argumentRoom holds the arguments of the commands that a script calls, many in one allocation. It
// never overwrites them while the script runs.
type argumentRoom struct {
	// lent is set if the next script may overwrite them.
	lent  bool
	texts []byte
	lists [][]byte
}

const (
	// roomBytes and roomArguments are the sizes of the shared allocations.
	roomBytes, roomArguments = 4 << 10, 256
	// numberBytes is at least the length of a formatted number.
	numberBytes = 32
)

// LendArguments makes the arguments of Host.Call valid only until the next script starts, which
// saves their allocation.
func (e *Engine) LendArguments() { e.arguments.lent = true }

func (r *argumentRoom) recycle() {
	if r.lent {
		r.texts, r.lists = r.texts[:0], r.lists[:0]
	}
}

// convert returns the arguments of a command, or false if one is neither a string nor a number.
func (r *argumentRoom) convert(values []lua.Value) (args [][]byte, ok bool) {
	size := 0
	for i := range values {
		if text, ok := values[i].AsText(); ok {
			size += len(text)
		} else if values[i].IsNumber() {
			size += numberBytes
		} else {
			return nil, false
		}
	}
	if size > roomBytes || len(values) > roomArguments {
		return convertLarge(values), true
	}
	if size > cap(r.texts)-len(r.texts) || len(values) > cap(r.lists)-len(r.lists) || r.texts == nil {
		r.texts, r.lists = make([]byte, 0, roomBytes), make([][]byte, 0, roomArguments)
	}
	texts, lists := r.texts, r.lists
	for i := range values {
		start := len(texts)
		if text, ok := values[i].AsText(); ok {
			texts = append(texts, text...)
		} else {
			texts = appendArgument(texts, &values[i])
		}
		lists = append(lists, texts[start:len(texts):len(texts)])
	}
	args = lists[len(r.lists):len(lists):len(lists)]
	r.texts, r.lists = texts, lists
	return args, true
}

// convertLarge lets only short arguments share an allocation, so that a host that keeps one does
// not keep much else.
func convertLarge(values []lua.Value) [][]byte {
	args := make([][]byte, len(values))
	var room []byte
	for i := range values {
		if text, _ := values[i].AsText(); len(text) > numberBytes {
			args[i] = []byte(text)
			continue
		}
		if cap(room) < numberBytes {
			room = make([]byte, 0, min(roomBytes, numberBytes*(len(values)-i)))
		}
		arg := appendArgument(room, &values[i])
		args[i], room = slices.Clip(arg), arg[len(arg):]
	}
	return args
}

func appendArgument(dst []byte, v *lua.Value) []byte {
	if n, ok := v.AsNumber(); ok { //float: formatting only
		return appendNumber(dst, n) //float: formatting only
	}
	text, _ := v.AsText()
	return append(dst, text...)
}

// appendNumber formats a number like a score, except that zero has no sign and NaN has one.
//
// float: formatting only
func appendNumber(dst []byte, n float64) []byte {
	switch {
	case n == 0:
		return append(dst, '0')
	case math.IsNaN(n) && math.Signbit(n):
		return append(dst, "-nan"...)
	}
	return resp.AppendDouble(dst, n)
}
