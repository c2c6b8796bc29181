package redis

import "strings"

// parseObject parses OBJECT, for strings. A string's encoding depends on how it was written as well
// as on its value, so several replies can be correct.
func parseObject(args []string) command {
	if len(args) != 2 {
		return rejected(args[:1], errSyntax)
	}
	run := encoding
	switch {
	case strings.EqualFold(args[0], "refcount"):
		run = references
	case !strings.EqualFold(args[0], "encoding"):
		return rejected(args[1:], errSyntax) // IDLETIME is not modelled
	}
	return reading(run)(args[1:])
}

const (
	longestEmbedded  = 44 // the longest string with encoding embstr
	sharedIntegers   = 10_000
	sharedReferences = 1<<31 - 1
)

func encoding(x *step, w world, pos int) {
	if w[pos] == nil {
		x.emit(Reply{Kind: Nil}, w)
		return
	}
	text := w.text(pos)
	x.emit(bulkReply("raw"), w) // any string that was modified in place
	if len(text) <= longestEmbedded {
		x.emit(bulkReply("embstr"), w)
	}
	if _, ok := parseInteger(text); ok {
		x.emit(bulkReply("int"), w)
	}
}

// references implements OBJECT REFCOUNT. Small integers may be shared objects.
func references(x *step, w world, pos int) {
	if w[pos] == nil {
		x.emit(Reply{Kind: Nil}, w)
		return
	}
	x.emit(integerReply(1), w)
	if number, ok := parseInteger(w.text(pos)); ok && number >= 0 && number < sharedIntegers {
		x.emit(integerReply(sharedReferences), w)
	}
}
