package operator

import (
	"errors"
	"slices"
	"time"
)

// An operator can copy a node's directory and later put the copy back. These inputs take effect at
// once, without waiting for the operator's earlier commands:
//
//	2s input operator-1 node-3 BACKUP          like embernode backup
//	2s input operator-1 node-3 COPY            like cp -r
//	5s input operator-1 node-3 RESTORE 100ms   stop the node for that long, and replace its directory
//
// They do nothing where the guarantees do not cover a restore: for a raft member, which would
// forget its votes, and for a plain copy unless the node has replicas or is one, and has restarted
// twice since. Otherwise the node may not detect the copy.
//
// BACKUP ANY and COPY ANY allow more. They restore a raft member: the run's first backup at any
// moment, and otherwise when raft can spare what the member forgets. They also restore a plain copy
// from the node's current boot, which only a peer can detect.
const backupCommand, copyCommand, restoreCommand = "BACKUP", "COPY", "RESTORE"

// recoverCommand is an operator's input that kills a node and runs `embernode recover` on its
// directory alone, without waiting for the operator's earlier commands:
//
//	2s input operator-1 node-1 RECOVER
//
// The cluster continues from that node's configuration, and loses the changes that it has missed.
//
// RECOVER VOTERS loses none. It does nothing unless the node has the newest configuration and no
// slot is migrating. It also stops the other voters, which start again in the new generation,
// because a majority of them must never run in the old one.
const recoverCommand = "RECOVER"

// isDirectoryInput reports whether an operator's input copies or restores a directory.
func isDirectoryInput(args []string) bool {
	return len(args) > 1 && slices.Contains([]string{backupCommand, copyCommand, restoreCommand}, args[1])
}

// parseDirectoryInput validates such an input, and returns how long it stops the node.
func parseDirectoryInput(args []string) (time.Duration, error) {
	if args[1] != restoreCommand {
		return 0, nil
	}
	down, err := time.ParseDuration(args[len(args)-1])
	if err != nil || down <= 0 || len(args) != 3 {
		return 0, errors.New(restoreCommand + " takes the time for which the node is stopped")
	}
	return down, nil
}

// changeDirectory carries out RECOVER, or an input for which isDirectoryInput is true. It records
// the input for the report, which would otherwise show only that the node was killed.
func (g *Group) changeDirectory(operator string, args []string) {
	index := g.env.IndexOf(args[0])
	if index < 0 {
		return
	}
	var done bool
	var effect string
	switch args[1] {
	case recoverCommand:
		done = g.directories.Recover(index, len(args) > 2 && args[2] == "VOTERS")
		effect = "the cluster continues from this node's configuration"
	case restoreCommand:
		down, _ := parseDirectoryInput(args) // ValidateInput has checked it
		done = g.directories.Restore(index, down)
		effect = "the node stops, and boots from the last copy of its directory"
	default:
		done = g.directories.BackUp(index, args[1] == copyCommand, args[len(args)-1] == "ANY")
		effect = "the node's directory is copied"
	}
	if done {
		change := sentCommand{at: g.env.Now(), from: operator, to: g.env.Hosts[index].Name(), args: args[1:], reply: effect}
		g.directoryChanges = append(g.directoryChanges, change)
	}
}
