//go:build linux && (amd64 || arm64)

package caller

import (
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// A ChildCall is a system call or a request of a child.
type ChildCall struct {
	// Request is 0 for a system call. Argument is an int or a string.
	Request  emberabi.Request
	Argument any
	// Cause is the number of the HTTP request for which the goroutine works, or 0.
	Cause int

	link      *Link
	goroutine uintptr
	number    uintptr
	args      [6]uintptr
	// known has the parts of the child's memory that the kernel need not ask for.
	known []segment
}

type segment struct {
	address uintptr
	data    []byte
}

// pageSize is the smallest size of a real page.
const pageSize = 4096

func (l *Link) decodeCall(kind uintptr, message *frame) *ChildCall {
	call := &ChildCall{link: l, goroutine: message.word(), Cause: int(message.word())}
	if kind == emberabi.MessageRequest {
		call.Request = emberabi.Request(message.word())
		isNumber, number := message.word() == emberabi.KindNumber, int(message.word())
		if call.Argument = message.text(); isNumber {
			call.Argument = number
		}
		return call
	}
	call.number = message.word()
	for i := range call.args {
		call.args[i] = message.word()
	}
	for _, address := range call.args {
		if data := message.bytes(); len(data) > 0 {
			call.known = append(call.known, segment{address, data})
		}
	}
	return call
}

// SystemCall returns the call, unless it is a request.
func (cc *ChildCall) SystemCall() Call { return Call{Number: cc.number, Args: cc.args, Child: cc} }

// Return completes a system call. Its goroutine goes on when the child next runs.
func (cc *ChildCall) Return(result, errno uintptr) {
	cc.complete(emberabi.KindNumber, result, errno, "")
}

// Answer completes a request. A result that is neither an int nor a string arrives as nil.
func (cc *ChildCall) Answer(result any) {
	switch result := result.(type) {
	case int:
		cc.complete(emberabi.KindNumber, uintptr(result), 0, "")
	case string:
		cc.complete(emberabi.KindText, 0, 0, result)
	default:
		cc.complete(emberabi.KindNothing, 0, 0, "")
	}
}

func (cc *ChildCall) complete(kind, number, errno uintptr, text string) {
	cc.link.digest(Encode([2]uintptr{number, errno}))
	cc.link.digest([]byte(text))
	cc.link.put(emberabi.CommandComplete, cc.goroutine, kind, number, errno)
	cc.link.putBytes([]byte(text))
}

// peek returns at least size bytes of the child's memory.
func (cc *ChildCall) peek(address uintptr, size int) []byte {
	for _, s := range cc.known {
		if offset := address - s.address; offset < uintptr(len(s.data)) && size <= len(s.data[offset:]) {
			return s.data[offset:]
		}
	}
	// The next bytes are probably needed too, and those in the same page are certain to exist.
	size = max(size, min(256, int(pageSize-address%pageSize)))
	data := make([]byte, size)
	cc.link.put(emberabi.CommandPeek, address, uintptr(size))
	answer := cc.link.ask()
	copy(data, answer.bytes())
	cc.known = append(cc.known, segment{address, data})
	return data
}

// poke writes to the child's memory, before the child next runs.
func (cc *ChildCall) poke(address uintptr, data []byte) {
	end := address + uintptr(len(data))
	cc.known = slices.DeleteFunc(cc.known, func(s segment) bool { return s.address < end && address < s.address+uintptr(len(s.data)) })
	cc.link.digest(data)
	cc.link.put(emberabi.CommandPoke, address)
	cc.link.putBytes(data)
}
