package command

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// conditionalSpecs compare a string with a value or a digest.
var conditionalSpecs = []*Spec{
	{
		Name: "delex", Arity: -2, Flags: Write | Fast, Categories: StringCategory, Keys: oneKey("RW delete variable_flags"),
		VariableKeyFlags: func(args [][]byte) string {
			if len(args) > 2 {
				return "RW delete"
			}
			return "RM delete"
		},
		Group: "string", Since: "8.4.0", Summary: "Deletes a key, optionally only if its value or digest matches or differs.",
		Complexity: "O(1), or O(N) in the length of the value for a digest",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "condition", Type: OneOf, Optional: true, Arguments: comparisonArguments}},
		Run:        deleteConditionally,
	},
	{
		Name: "delifeq", Arity: 3, Flags: Write | Fast, Categories: StringCategory, Keys: oneKey("RM delete"),
		Group: "string", Since: "9.0.0", Summary: "Deletes a key if it has the given value.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "value", Type: StringArgument}},
		Run:       func(c *Context) { c.deleteIf(comparison{given: true}, c.Args[2], errWrongType) },
	},
	{
		Name: "digest", Arity: 2, Flags: ReadOnly | Fast, Categories: StringCategory, Keys: oneKey("RO access"),
		Group: "string", Since: "8.4.0", Summary: "Returns the XXH3 hash of the value of a key.", Complexity: "O(N) in the length of the value",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		Run:       stringDigest,
	},
}

var comparisonArguments = []Argument{
	{Name: "ifeq-value", Type: StringArgument, Token: "IFEQ", Since: "8.4.0"},
	{Name: "ifne-value", Type: StringArgument, Token: "IFNE", Since: "8.4.0"},
	{Name: "ifdeq-digest", Type: StringArgument, Token: "IFDEQ", Since: "8.4.0"},
	{Name: "ifdne-digest", Type: StringArgument, Token: "IFDNE", Since: "8.4.0"},
}

const (
	errDigestLength  Error = "ERR must be exactly 16 hexadecimal characters"
	errComparison    Error = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	errComparedValue Error = "ERR Key should be of string type if conditions are specified"
)

// digestLength is the number of hexadecimal digits in a digest.
const digestLength = 16

// comparison is one of the conditions IFEQ, IFNE, IFDEQ and IFDNE.
type comparison struct{ given, negated, ofDigest bool }

func parseComparison(word []byte) comparison {
	switch {
	case isWord(word, "ifeq"):
		return comparison{given: true}
	case isWord(word, "ifne"):
		return comparison{given: true, negated: true}
	case isWord(word, "ifdeq"):
		return comparison{given: true, ofDigest: true}
	case isWord(word, "ifdne"):
		return comparison{given: true, negated: true, ofDigest: true}
	}
	return comparison{}
}

// compare reports whether a string meets a condition, or writes an error reply.
func (c *Context) compare(value keyspace.Value, condition comparison, operand []byte) (met, ok bool) {
	switch {
	case !condition.ofDigest:
		return bytes.Equal(value.Bytes(&c.scratch), operand) != condition.negated, true
	case len(operand) != digestLength:
		c.fail(errDigestLength)
		return false, false
	}
	return isWord(operand, c.digestOf(value)) != condition.negated, true
}

func (c *Context) digestOf(value keyspace.Value) string {
	c.chargeBytes(value.Len())
	return fmt.Sprintf("%0*x", digestLength, xxh3.Hash(value.Bytes(&c.scratch)))
}

func stringDigest(c *Context) {
	switch value, found, ok := c.readString(c.Args[1]); {
	case !ok:
	case found:
		c.Reply.BulkString(c.digestOf(value))
	default:
		c.Reply.Null()
	}
}

// deleteConditionally implements DELEX.
func deleteConditionally(c *Context) {
	switch len(c.Args) {
	case 2:
		c.writeBit(c.delete(c.Args[1]))
	case 4:
		if condition := parseComparison(c.Args[2]); condition.given {
			c.deleteIf(condition, c.Args[3], errComparedValue)
		} else {
			c.fail(errComparison)
		}
	default:
		c.fail(WrongArity(c.Spec))
	}
}

// deleteIf deletes the command's key if it is a string that meets a condition.
func (c *Context) deleteIf(condition comparison, operand []byte, wrongType Error) {
	switch value, found := c.find(c.Args[1]); {
	case !found:
		c.Reply.Int(0)
	case value.Type() != keyspace.String:
		c.fail(wrongType)
	default:
		if met, ok := c.compare(value, condition, operand); ok {
			c.writeBit(met && c.delete(c.Args[1]))
		}
	}
}

func hasComparison(options [][]byte) bool {
	return slices.ContainsFunc(options, func(word []byte) bool { return parseComparison(word).given })
}
