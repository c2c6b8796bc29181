package model

import (
	"slices"
	"strconv"
	"strings"
)

// TaskDatabases is the highest database that workload.InputDatabases uses.
const TaskDatabases = 3

// DatabaseKeys are the keys of that input: two strings and a list. Other inputs use the same names
// in database 0, so that their checks fail if the databases are not kept apart.
var DatabaseKeys = [...]string{"s0", "s1", "{t0}:list"}

// listKey is the index of the list among them.
const listKey = 2

// DatabaseContents has the values of DatabaseKeys in the databases from 1 on. An absent
// key is empty, and each element of a list is followed by a space.
type DatabaseContents [TaskDatabases][len(DatabaseKeys)]string

// databaseModel is the reference model of the commands of workload.InputDatabases.
type databaseModel struct {
	contents DatabaseContents
	// selected is nil before the first SELECT.
	selected *[len(DatabaseKeys)]string
}

// database returns the database with a number, or nil.
func (m *databaseModel) database(number string) *[len(DatabaseKeys)]string {
	if i, err := strconv.Atoi(number); err == nil && i >= 1 && i <= TaskDatabases {
		return &m.contents[i-1]
	}
	return nil
}

// run executes a command and returns its reply, or "" if the model does not have the command.
func (m *databaseModel) run(words []string) string {
	last := m.database(words[len(words)-1])
	switch form := words[0] + strconv.Itoa(len(words)); {
	case form == "SELECT2" && last != nil:
		m.selected = last
	case m.selected == nil:
		return ""
	case form == "SWAPDB3" && last != nil && m.database(words[1]) != nil:
		*last, *m.database(words[1]) = *m.database(words[1]), *last
	case form == "FLUSHDB1":
		clear(m.selected[:])
	case form == "DBSIZE1":
		return strconv.Itoa(len(slices.DeleteFunc(slices.Clone(m.selected[:]), func(value string) bool {
			return value == ""
		})))
	case len(words) >= 3 && slices.Contains(DatabaseKeys[:], words[1]):
		return m.runOnKey(form, slices.Index(DatabaseKeys[:], words[1]), words)
	default:
		return ""
	}
	return "OK"
}

func (m *databaseModel) runOnKey(form string, key int, words []string) string {
	value, isList := &m.selected[key], key == listKey
	target := m.database(words[2])
	switch {
	case form == "SET3" && !isList && words[2] != "":
		*value = words[2]
		return "OK"
	case form == "RPUSH3" && isList:
		*value += words[2] + " "
		return strconv.Itoa(strings.Count(*value, " "))
	case form == "COPY6" && words[2] == words[1] && words[3] == "DB" && words[5] == "REPLACE":
		target = m.database(words[4])
	case form != "MOVE3":
		return ""
	}
	switch {
	case target == nil:
		return ""
	case target == m.selected:
		return "ERR source and destination objects are the same"
	case *value == "" || (form == "MOVE3" && target[key] != ""):
		return "0"
	}
	target[key] = *value
	if form == "MOVE3" {
		*value = ""
	}
	return "1"
}

// Run returns the replies to commands and the contents that they leave. The reply to a command that
// the model does not have is "".
func (c DatabaseContents) Run(commands [][]string) (replies []string, after DatabaseContents) {
	m := databaseModel{contents: c}
	for _, words := range commands {
		replies = append(replies, m.run(words))
	}
	return replies, m.contents
}
