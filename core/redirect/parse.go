package redirect

import (
	"bytes"
	"strconv"
)

// Kind distinguishes MOVED from ASK.
type Kind uint8

const (
	KindMoved Kind = iota + 1
	KindAsk
)

func (k Kind) String() string {
	switch k {
	case KindMoved:
		return "MOVED"
	case KindAsk:
		return "ASK"
	}
	return "no redirection"
}

// Redirect is a parsed redirection.
type Redirect struct {
	Kind     Kind
	Slot     uint16
	Endpoint string // empty for the host that sent the redirection
	Port     uint16
}

// slotCount repeats slots.Count, so that this package imports no other Ember package.
const slotCount = 16384

// Parse parses an error line without the leading '-' and the CRLF. It returns false unless the line
// is a well-formed MOVED or ASK. A client should treat any other line as an ordinary error.
func Parse(line []byte) (Redirect, bool) {
	var r Redirect
	rest, moved := bytes.CutPrefix(line, []byte(movedCode))
	r.Kind = KindMoved
	if !moved {
		var ask bool
		if rest, ask = bytes.CutPrefix(line, []byte(askCode)); !ask {
			return Redirect{}, false
		}
		r.Kind = KindAsk
	}
	slotText, address, ok := bytes.Cut(rest, []byte(" "))
	if !ok || bytes.ContainsAny(address, " \r\n") {
		return Redirect{}, false
	}
	host, portText, found := bytes.CutLast(address, []byte(":"))
	if !found {
		return Redirect{}, false
	}
	slot, slotOK := parseNumber(slotText)
	port, portOK := parseNumber(portText)
	if !slotOK || slot >= slotCount || !portOK || port == 0 {
		return Redirect{}, false
	}
	r.Slot, r.Endpoint, r.Port = slot, string(host), port
	return r, true
}

// parseNumber reads a decimal number without sign or leading zero.
func parseNumber(text []byte) (uint16, bool) {
	if len(text) > 1 && text[0] == '0' {
		return 0, false
	}
	number, err := strconv.ParseUint(string(text), 10, 16)
	return uint16(number), err == nil
}
