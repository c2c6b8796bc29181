package command

import (
	"cmp"
	"slices"
	"strings"
)

// table is the command table.
type table struct {
	// specs are the top-level commands, sorted by name.
	specs []*Spec
	// byName indexes specs.
	byName index
	// numbered holds all commands and subcommands, indexed by Spec.number.
	numbered []*Spec
}

// commands is set in init to avoid an initialization cycle, because some commands read it.
var commands table

func init() {
	commands = newTable(stringSpecs, setVariantSpecs, substringSpecs, floatSpecs, bitmapSpecs, keySpecs, allKeySpecs, expirySpecs, renameSpecs,
		dumpSpecs, migrateSpecs, hashSpecs, hashExpirySpecs, setTypeSpecs, listSpecs,
		sortedSetSpecs, sortedRangeSpecs, sortedCombinationSpecs, hyperLogLogSpecs, geoSpecs, sortSpecs, streamSpecs, blockingSpecs,
		sentinelSpecs, clockSpecs, persistenceSpecs, syncSpecs, connectionSpecs, introspectionSpecs, serverSpecs, clusterSpecs, transactionSpecs, pubsubSpecs, diagnosticSpecs, scriptSpecs)
	restrictSlotCommands()
	accessCommands = newAccessCommands()
}

func newTable(groups ...[]*Spec) table {
	var t table
	for _, group := range groups {
		for _, spec := range group {
			t.specs = append(t.specs, spec)
			slices.SortFunc(spec.Subcommands, compareNames)
		}
	}
	slices.SortFunc(t.specs, compareNames)
	t.byName = newIndex(t.specs)
	for _, spec := range t.specs {
		t.number(spec)
		for _, subcommand := range spec.Subcommands {
			t.number(subcommand)
		}
	}
	return t
}

func (t *table) number(spec *Spec) {
	spec.number, spec.constant = len(t.numbered), strings.HasPrefix(spec.Complexity, "O(1)")
	spec.fastPath, spec.briefArguments, spec.element = spec.computeFastPath(), spec.maxBriefArguments(), spec.elementPosition()
	if spec.Event == "" {
		spec.Event = Event(strings.ReplaceAll(spec.Name, "|", "-"))
	}
	t.numbered = append(t.numbered, spec)
}

func compareNames(a, b *Spec) int { return cmp.Compare(a.Name, b.Name) }

// Lookup returns the named command, ignoring case, or nil.
func Lookup(name []byte) *Spec { return commands.byName.find(name) }

// Specs returns the top-level commands, sorted by name. The caller must not modify them.
func Specs() []*Spec { return commands.specs }

// Resolve returns the Spec that runs args: the subcommand's, if the command is a container and has
// arguments. It returns nil if there is none, and Refusal then gives the error. args must not be
// empty.
func Resolve(args [][]byte) *Spec {
	spec := Lookup(args[0])
	if spec == nil || len(spec.Subcommands) == 0 || len(args) == 1 {
		return spec
	}
	return spec.subcommand(args[1])
}

// byFullName returns the command or subcommand for a name such as "get" or "Cluster|KeySlot", or
// nil.
func byFullName(name []byte) *Spec {
	container, subcommand, qualified := strings.Cut(string(name), "|")
	spec := Lookup([]byte(container))
	if spec == nil || !qualified {
		return spec
	}
	return spec.subcommand([]byte(subcommand))
}
