package redis

import "strings"

// parseBitOp parses BITOP. Shorter operands are padded with zeros, and an empty result deletes the
// destination.
func parseBitOp(args []string) command {
	operator := strings.ToLower(args[0])
	keys := args[1:]
	switch operator {
	case "and", "or", "xor", "one":
	case "diff", "diff1", "andor":
		if len(keys) < 3 {
			return rejected(keys, "ERR BITOP "+strings.ToUpper(operator)+" must be called with at least two source keys.")
		}
	case "not":
		if len(keys) != 2 {
			return rejected(keys, errBitOpNot)
		}
	default:
		return rejected(keys, errSyntax)
	}
	return command{keys: keys, changed: positiveReply, run: func(x *step, w world) {
		to, from := x.positions[0], x.positions[1:]
		result := combineBits(operator, w, from)
		if len(result) == 0 {
			x.emit(integerReply(0), x.arena.with(w, to, nil))
		} else {
			x.emit(integerReply(int64(len(result))), x.arena.with(w, to, x.arena.entry(string(result))))
		}
	}}
}

const errBitOpNot = "ERR BITOP NOT must be called with a single source key."

func combineBits(operator string, w world, from []int) []byte {
	length := 0
	for _, pos := range from {
		length = max(length, len(w.text(pos)))
	}
	result := padded(w.text(from[0]), length)
	for i, first := range result {
		// The bits that are set in all, in an odd number, in any and in several of the other
		// sources.
		all, odd, some, several := byte(0xff), byte(0), byte(0), byte(0)
		for _, pos := range from[1:] {
			other := byte(0)
			if text := w.text(pos); i < len(text) {
				other = text[i]
			}
			all, odd, some, several = all&other, odd^other, some|other, several|some&other
		}
		switch operator {
		case "not":
			result[i] = ^first
		case "and":
			result[i] = first & all
		case "or":
			result[i] = first | some
		case "xor":
			result[i] = first ^ odd
		case "diff":
			result[i] = first &^ some
		case "diff1":
			result[i] = some &^ first
		case "andor":
			result[i] = first & some
		case "one":
			result[i] = (first ^ some) &^ several
		}
	}
	return result
}
