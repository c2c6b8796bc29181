package command

import (
	"bytes"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The patterns of SORT BY and GET name other keys, so only standalone mode allows them.

// allowsPattern reports whether SORT may look up keys for an option. Otherwise it writes an error
// reply, which is inCluster in cluster mode.
func (c *Context) allowsPattern(option string, inCluster Error) bool {
	switch {
	case !c.standalone():
		c.fail(inCluster)
	case !c.Session.Unrestricted && !c.Session.User.ReadsEveryKey(c.accessRequest(c.Spec, c.Args)):
		c.fail(Error("ERR " + option + " option of SORT denied due to insufficient ACL permissions."))
	default:
		c.allData()
		return true
	}
	return false
}

// sortPattern is a parsed pattern. The pattern # selects the element itself. In any other, the
// element replaces the first *, and ->field after it selects a field of a hash.
type sortPattern struct {
	itself, hasStar       bool
	prefix, suffix, field []byte
	// key is the buffer for the name of a key.
	key []byte
}

func parseSortPattern(text []byte) (p sortPattern) {
	p.itself = string(text) == "#"
	p.prefix, p.suffix, p.hasStar = bytes.Cut(text, []byte("*"))
	if suffix, field, _ := bytes.Cut(p.suffix, []byte("->")); len(field) > 0 {
		p.suffix, p.field = suffix, field
	}
	return p
}

// lookUp returns the value that the pattern selects for an element. It is valid until the next
// lookup.
func (p *sortPattern) lookUp(c *Context, element []byte) (text []byte, found bool) {
	if p.itself {
		return element, true
	}
	if !p.hasStar {
		return nil, false
	}
	p.key = append(append(append(p.key[:0], p.prefix...), element...), p.suffix...)
	c.chargeScan(len(p.key))
	switch value, found := c.read(p.key); {
	case !found:
	case p.field == nil && value.Type() == keyspace.String:
		c.chargeValue(value)
		return value.Bytes(&c.scratch), true
	case p.field != nil && value.Type() == keyspace.Hash:
		if row, found := c.findField(value, p.field); found {
			return row.ValueText(&c.scratch), true
		}
	}
	return nil, false
}

// lookUpPatterns replaces each element with copies of what the patterns of GET select for it. A
// pattern that selects nothing gives nil.
func (c *Context) lookUpPatterns(texts, elements [][]byte) [][]byte {
	patterns := make([]sortPattern, 0, 4)
	for _, text := range texts {
		patterns = append(patterns, parseSortPattern(text))
	}
	selected := c.selected.begin(len(elements))
	for _, element := range elements {
		for i := range patterns {
			if text, found := patterns[i].lookUp(c, element); found {
				selected.addText(text)
			} else {
				selected.list = append(selected.list, nil)
			}
		}
	}
	return selected.list
}
