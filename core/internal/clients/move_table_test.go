package clients

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
)

// collectFields adds the fields of a struct to all, under their names in moveTable.
func collectFields(all map[string]reflect.Value, prefix string, v reflect.Value) {
	for field, value := range v.Fields() {
		switch {
		case field.Anonymous || field.Name == "Session":
			collectFields(all, prefix, value)
		case field.Name == "Transaction":
			collectFields(all, "Transaction.", value)
		case v.Type() == reflect.TypeFor[session.Session]() && hasField[Client](field.Name):
			all["Session."+field.Name] = value
		default:
			all[prefix+field.Name] = value
		}
	}
}

func hasField[T any](name string) bool {
	_, has := reflect.TypeFor[T]().FieldByName(name)
	return has
}

func fieldsOf(c *Client) map[string]reflect.Value {
	all := map[string]reflect.Value{}
	collectFields(all, "", reflect.ValueOf(c).Elem())
	return all
}

func TestMoveTableNamesEveryField(t *testing.T) {
	unlisted := fieldsOf(new(Client))
	for _, part := range moveTable {
		for name := range strings.FieldsSeq(part.fields) {
			if !unlisted[name].IsValid() {
				t.Errorf("%s: the field %s does not exist, or has another row", part.what, name)
			}
			delete(unlisted, name)
		}
	}
	for name := range unlisted {
		t.Errorf("decide in moveTable what a handover does to the field %s", name)
	}
}

// rebuiltByNode are the fields that move, but that Restore does not set. The tests of package core
// cover them.
var rebuiltByNode = strings.Fields(`Queue QueueSlot QueueKeys queueBytes Transaction.Commands Transaction.Bytes watched Waiting
	BlockedUntil Pending Parser recalled Scripts Address LocalAddress TLS PrimaryPort Relay`)

func TestFieldsMoveAsTheTableSays(t *testing.T) {
	table := Table{at: new(step.Current), users: command.NewUsers("")}
	for _, part := range moveTable {
		for name := range strings.FieldsSeq(part.fields) {
			if part.fate != moves || slices.Contains(rebuiltByNode, name) {
				continue
			}
			before, after := &Client{Session: session.Session{Protocol: 2}}, new(Client)
			before.Session.LogIn(table.users.Default())
			field := fieldsOf(before)[name]
			switch {
			case field.Kind() == reflect.String:
				field.SetString("text")
			case field.Kind() == reflect.Bool:
				field.SetBool(true)
			case field.CanInt():
				field.SetInt(field.Int() + 1)
			case field.CanUint():
				field.SetUint(1)
			}
			_, ok := table.Restore(after, table.appendSession(nil, before, Blocked{}, nil), 16)
			if !ok || field.IsZero() || !field.Equal(fieldsOf(after)[name]) {
				t.Errorf("the field %s does not move", name)
			}
		}
	}
}
