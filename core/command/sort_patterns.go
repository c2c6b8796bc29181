package command

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
)

// The patterns of SORT BY and GET name other keys, so only standalone mode allows them.

// allowsPattern reports whether SORT may look up keys for an option. Otherwise it writes an error
// reply, which is inCluster in cluster mode.
func (c *Context) allowsPattern(option string, inCluster Error) bool {
	switch {
	case !c.standalone():
		c.fail(inCluster)
	case !c.Session.Unrestricted && !c.Session.User.ReadsEveryKey(c.accessRequest(c.Row, c.Args)):
		c.fail(Error("ERR " + option + " option of SORT denied due to insufficient ACL permissions."))
	default:
		c.allData()
		return true
	}
	return false
}

// lookUpPattern returns a copy of the value that a pattern selects for an element, or nil. The
// pattern # selects the element. In any other, the element replaces the first *, and ->field after
// it selects a field of a hash.
func (c *Context) lookUpPattern(pattern, element []byte) []byte {
	if string(pattern) == "#" {
		return append([]byte{}, element...)
	}
	prefix, suffix, found := bytes.Cut(pattern, []byte("*"))
	if !found {
		return nil
	}
	beforeField, field, _ := bytes.Cut(suffix, []byte("->"))
	if len(field) > 0 {
		suffix = beforeField
	}
	key := slices.Concat(prefix, element, suffix)
	c.chargeScan(len(key))
	switch value, found := c.read(key); {
	case !found:
	case len(field) == 0 && value.Type() == keyspace.String:
		c.chargeValue(value)
		return value.Append([]byte{})
	case len(field) > 0 && value.Type() == keyspace.Hash:
		if row, found := c.findField(value, field); found {
			return row.Value().Append([]byte{})
		}
	}
	return nil
}

// lookUpPatterns replaces each element with what the patterns of GET select for it.
func (c *Context) lookUpPatterns(patterns, elements [][]byte) (selected [][]byte) {
	for _, element := range elements {
		for _, pattern := range patterns {
			selected = append(selected, c.lookUpPattern(pattern, element))
		}
	}
	return selected
}
