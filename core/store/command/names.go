package command

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

// Names implements rename-command: it maps the names that clients use to commands. The zero value
// renames nothing.
type Names struct {
	// Own is a prefix that bypasses renaming, for the process that runs the node. It may be empty.
	Own string
	// renamed is sorted by name. A nil spec means that the name is disabled.
	renamed []renamedCommand
}

type renamedCommand struct {
	name string
	spec *Spec
}

// Rename renames a command, or disables it if to is empty. It accepts the commands of Redis that
// Ember lacks, because configuration files written for Redis name them.
func (n *Names) Rename(from, to string) error {
	spec := n.lookup([]byte(from))
	if spec == nil && slices.Contains(strings.Fields(absentCommands), strings.ToLower(from)) {
		return nil // no client can run it under any name
	}
	if spec == nil {
		return errors.New("No such command in rename-command: " + from)
	}
	if to != "" && !strings.EqualFold(from, to) && n.lookup([]byte(to)) != nil {
		return errors.New("Target command name already exists: " + to)
	}
	n.set(from, nil)
	if to != "" {
		n.set(to, spec)
	}
	return nil
}

func (n *Names) set(name string, spec *Spec) {
	name = strings.ToLower(name)
	at, found := slices.BinarySearchFunc(n.renamed, name, compareRenamed)
	if !found {
		n.renamed = slices.Insert(n.renamed, at, renamedCommand{name: name})
	}
	n.renamed[at].spec = spec
}

func compareRenamed(r renamedCommand, name string) int { return strings.Compare(r.name, name) }

// Any reports whether any command is renamed.
func (n *Names) Any() bool { return len(n.renamed) > 0 }

// Resolve is like the function Resolve, but applies the renaming.
func (n *Names) Resolve(args [][]byte) *Spec {
	spec := n.lookup(args[0])
	if spec == nil || len(spec.Subcommands) == 0 || len(args) == 1 {
		return spec
	}
	return spec.subcommand(args[1])
}

// Refusal is like the function Refusal, but applies the renaming.
func (n *Names) Refusal(args [][]byte, spec *Spec) error {
	if spec != nil {
		return Refusal(args, spec)
	}
	if container := n.lookup(args[0]); container != nil {
		return unknownSubcommand(container, args[1])
	}
	return UnknownCommand(args)
}

func (n *Names) lookup(name []byte) *Spec {
	if n.Own != "" && bytes.HasPrefix(name, []byte(n.Own)) {
		return Lookup(name[len(n.Own):])
	}
	lower := strings.ToLower(string(name))
	if at, found := slices.BinarySearchFunc(n.renamed, lower, compareRenamed); found {
		return n.renamed[at].spec
	}
	return Lookup(name)
}
