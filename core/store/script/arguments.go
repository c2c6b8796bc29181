package script

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/lua"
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
// size is at least their total length.
func (r *argumentRoom) convert(values []lua.Value, size int) (args [][]byte, ok bool) {
	if size > roomBytes || len(values) > roomArguments {
		return convertLarge(values)
	}
	if size > cap(r.texts)-len(r.texts) || len(values) > cap(r.lists)-len(r.lists) || r.texts == nil {
		r.texts, r.lists = make([]byte, 0, roomBytes), make([][]byte, 0, roomArguments)
	}
	args = r.lists[len(r.lists):][:len(values):len(values)]
	free := r.texts[len(r.texts):cap(r.texts)]
	for i := range values {
		var length int
		if text, ok := values[i].AsText(); ok {
			length = copy(free, text)
		} else if values[i].IsNumber() {
			length = copy(free, appendArgument(free[:0], &values[i])) // usually in place
		} else {
			return nil, false
		}
		args[i], free = free[:length:length], free[length:]
	}
	r.texts = r.texts[:cap(r.texts)-len(free)]
	r.lists = r.lists[:len(r.lists)+len(values)]
	return args, true
}

// convertLarge lets only short arguments share an allocation, so that a host that keeps one does
// not keep much else.
func convertLarge(values []lua.Value) (args [][]byte, ok bool) {
	args = make([][]byte, len(values))
	var room []byte
	for i := range values {
		if !values[i].IsText() && !values[i].IsNumber() {
			return nil, false
		}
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
	return args, true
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
