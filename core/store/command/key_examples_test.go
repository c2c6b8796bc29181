package command

import (
	"slices"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/internal/commandtest"
)

// example is one of commandtest.Examples. Its keys are named {k}0, {k}1 and so on.
type example struct {
	text string
	spec *Spec
	args [][]byte
	keys []exampleKey
}

// exampleKey is a key of an example.
type exampleKey struct {
	name     string
	position int
	accepted []string
}

func (k exampleKey) accepts(kind string) bool {
	return kind == "none" || k.accepted[0] == "any" || slices.Contains(k.accepted, kind) ||
		kind == "hll" && k.accepted[0] == "string"
}

func parseExamples() (examples []example) {
	for _, shared := range commandtest.Examples() {
		e := example{text: shared.Text}
		for _, word := range shared.Words {
			e.args = append(e.args, []byte(word))
		}
		for i, key := range shared.Keys {
			name := "{k}" + strconv.Itoa(i)
			e.keys = append(e.keys, exampleKey{name, key.Position, key.Accepted})
			e.args[key.Position] = []byte(name)
		}
		e.spec = Resolve(e.args)
		examples = append(examples, e)
	}
	return examples
}

func TestEveryKeyedCommandHasAnExample(t *testing.T) {
	covered := map[*Spec]bool{}
	for _, e := range parseExamples() {
		if e.spec == nil || !e.spec.ArityFits(len(e.args)) {
			t.Fatalf("%s is not a valid command", e.text)
		}
		covered[e.spec] = true
		keys, _ := e.spec.KeyPositions(e.args)
		if keys.Count != len(e.keys) {
			t.Fatalf("%s has %d keys", e.text, keys.Count)
		}
		for i, key := range e.keys {
			if keys.At(i) != key.position {
				t.Errorf("%s: key %d is argument %d", e.text, i, keys.At(i))
			}
		}
	}
	for _, spec := range commands.numbered {
		// Shard channels are only routed like keys, and a script reaches its keys through other
		// commands.
		if spec.Keys.Step > 0 && spec.Keys.Flags != "not_key" && !spec.Flags.Has(NoMandatoryKeys) && !covered[spec] {
			t.Errorf("package commandtest has no example of %s", spec.Name)
		}
	}
}
