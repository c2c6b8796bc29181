package command

import (
	"math"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file parses the arguments of the commands that take FIELDS numfields field …. Their errors
// differ as they do in Redis 8.8.

const (
	errFieldsWord      Error = "ERR Mandatory argument FIELDS is missing or not at the right position"
	errFieldsCount     Error = "ERR Number of fields must be a positive integer"
	errFieldsAbove     Error = "ERR Parameter `numFields` should be greater than 0"
	errFieldsMatch     Error = "ERR The `numfields` parameter must match the number of arguments"
	errFieldsInvalid   Error = "ERR invalid number of fields"
	errFieldsMissing   Error = "ERR missing FIELDS argument"
	errFieldsTwice     Error = "ERR FIELDS keyword specified multiple times"
	errFieldsEmpty     Error = "ERR FIELDS requires at least numfields and one field argument"
	errFieldsTooFew    Error = "ERR wrong number of arguments"
	errFieldConditions Error = "ERR Multiple condition flags specified"
	errNoTime          Error = "ERR missing expire time"
	errFieldNXXX       Error = "ERR Only one of FXX or FNX arguments can be specified"
)

// parseFields parses the arguments of a command that has no options, or writes an error reply.
func (c *Context) parseFields() (fields [][]byte, ok bool) {
	fields = c.Args[4:]
	switch count, isNumber := keyspace.ParseInteger(c.Args[3]); {
	case !isWord(c.Args[2], "fields"):
		c.fail(errFieldsWord)
	case !isNumber || count < 1:
		c.fail(errFieldsCount)
	case count != int64(len(fields)):
		c.fail(errFieldsMatch)
	default:
		return fields, true
	}
	return nil, false
}

// fieldsClause describes the list after FIELDS in a command whose options may precede or follow it.
type fieldsClause struct {
	// width is the number of arguments for each field.
	width int
	// short is the error if FIELDS is followed by no field. If it is empty, that is an error of
	// arity or of numfields.
	short Error
	// badCount is the error for an invalid numfields.
	badCount Error
}

// parseFieldsAndOptions returns the list after FIELDS, or writes an error reply. It calls option at
// each other argument. That returns how many arguments it has taken, which is 0 if it does not know
// the first, or writes an error reply.
func (c *Context) parseFieldsAndOptions(args [][]byte, list fieldsClause, option func([][]byte) (taken int, ok bool)) ([][]byte, bool) {
	var fields [][]byte
	for len(args) > 0 {
		var err error
		taken, ok := 0, true
		switch {
		case !isWord(args[0], "fields"):
			if taken, ok = option(args); ok && taken == 0 {
				err = Error("ERR unknown argument: " + string(quotable(args[0], len(args[0]))))
			}
		case fields != nil:
			err = errFieldsTwice
		default:
			fields, err = list.parse(c.Spec, args)
			taken = 2 + len(fields)
		}
		if err != nil {
			c.fail(err)
		}
		if err != nil || !ok {
			return nil, false
		}
		args = args[taken:]
	}
	if fields == nil {
		c.fail(errFieldsMissing)
	}
	return fields, fields != nil
}

// parse returns the list. args begin with FIELDS.
func (l *fieldsClause) parse(spec *Spec, args [][]byte) ([][]byte, error) {
	if len(args) < 3 && l.short != "" {
		return nil, l.short
	}
	if len(args) < 2 {
		return nil, WrongArity(spec)
	}
	switch count, ok := keyspace.ParseInteger(args[1]); {
	case !ok || count < 1 || count > math.MaxInt32:
		return nil, l.badCount
	case count > int64((len(args)-2)/l.width):
		return nil, errFieldsTooFew
	default:
		return args[2 : 2+int(count)*l.width], nil
	}
}

// parseExpireFields parses what follows the time of HEXPIRE, or writes an error reply.
func (c *Context) parseExpireFields() (fields [][]byte, condition expiryOptions, ok bool) {
	conflict := false
	list := fieldsClause{width: 1, short: errFieldsEmpty, badCount: errFieldsAbove}
	fields, ok = c.parseFieldsAndOptions(c.Args[3:], list, func(args [][]byte) (int, bool) {
		word := args[0]
		given := expiryOptions{none: isWord(word, "nx"), some: isWord(word, "xx"), later: isWord(word, "gt"), sooner: isWord(word, "lt")}
		if given == (expiryOptions{}) {
			return 0, true
		}
		conflict = conflict || condition != (expiryOptions{}) && condition != given
		condition = given
		return 1, true
	})
	if ok && conflict {
		c.fail(errFieldConditions)
	}
	return fields, condition, ok && !conflict
}

// fieldTTL is the option of HGETEX or HSETEX for the expiry of the fields.
type fieldTTL struct {
	// at is the expiry time, or 0 if none is given.
	at int64
	// word is set if the option is PERSIST or KEEPTTL.
	word bool
}

// parse parses an expiry time or the given word, as an option of parseFieldsAndOptions.
func (t *fieldTTL) parse(c *Context, args [][]byte, word string) (taken int, ok bool) {
	unit := parseExpiryUnit(args[0])
	switch {
	case !unit.set && !isWord(args[0], word):
		return 0, true
	case *t != fieldTTL{}:
		c.fail(Error("ERR Only one of EX, PX, EXAT, PXAT or " + strings.ToUpper(word) + " arguments can be specified"))
		return 0, false
	case !unit.set:
		t.word = true
		return 1, true
	case len(args) == 1:
		c.fail(errNoTime)
		return 0, false
	}
	t.at, ok = c.fieldTime(unit, args[1])
	return 2, ok
}

// parseGetExpire parses the arguments of HGETEX, or writes an error reply.
func (c *Context) parseGetExpire() (fields [][]byte, ttl fieldTTL, ok bool) {
	list := fieldsClause{width: 1, badCount: errFieldsInvalid}
	fields, ok = c.parseFieldsAndOptions(c.Args[2:], list, func(args [][]byte) (int, bool) { return ttl.parse(c, args, "persist") })
	return fields, ttl, ok
}

// setExpireOptions are the parsed arguments of HSETEX.
type setExpireOptions struct {
	mustExist, mustNotExist bool
	// needsKey and needsNoKey are XX and NX, which apply to the key instead of the fields.
	needsKey, needsNoKey bool
	ttl                  fieldTTL
	// pairs are the fields with their values.
	pairs [][]byte
}

// parseSetExpire parses the arguments of HSETEX, or writes an error reply.
func (c *Context) parseSetExpire() (o setExpireOptions, ok bool) {
	list := fieldsClause{width: 2, badCount: errFieldsInvalid}
	o.pairs, ok = c.parseFieldsAndOptions(c.Args[2:], list, func(args [][]byte) (int, bool) {
		word := args[0]
		ofFields, ofKey := isWord(word, "fxx") || isWord(word, "fnx"), isWord(word, "xx") || isWord(word, "nx")
		switch {
		case ofFields && (o.mustExist || o.mustNotExist):
			c.fail(errFieldNXXX)
			return 0, false
		case ofFields:
			o.mustExist, o.mustNotExist = isWord(word, "fxx"), isWord(word, "fnx")
		case ofKey && (o.needsKey || o.needsNoKey):
			c.fail(errSyntax)
			return 0, false
		case ofKey:
			o.needsKey, o.needsNoKey = isWord(word, "xx"), isWord(word, "nx")
		default:
			return o.ttl.parse(c, args, "keepttl")
		}
		return 1, true
	})
	return o, ok
}
