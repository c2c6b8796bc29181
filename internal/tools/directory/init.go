package directory

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// initCommand is `embernode init`, which lets the first node in a directory found a cluster.
type initCommand struct {
	Dir string `name:"dir" default:"./" placeholder:"PATH" help:"Directory of a node that has never run. Default: the current directory."`
}

// Init runs `embernode init` and returns the exit status.
func Init(args []string, stdout, stderr io.Writer) int {
	var c initCommand
	return subcommand.Run("init", &c, args, stdout, stderr,
		"Prepare the directory of the node that founds a new cluster. Run it once, for one node, and not from a start script.")
}

func (c *initCommand) Run(out io.Writer) (err error) {
	directory, err := disk.Open(c.Dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, directory.Close()) }()
	names, err := directory.List()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".wal") }) {
		return fmt.Errorf("there is already a node in %s. If its cluster is new and has no slots, "+
			"start it and send it CLUSTER ADDSLOTSRANGE 0 16383", c.Dir)
	}
	if !slices.Contains(names, wal.FounderFile) {
		file, err := directory.Create(wal.FounderFile)
		if err != nil {
			return err
		}
		if err := file.Close(); err != nil {
			return err
		}
	}
	if err := directory.Sync(); err != nil {
		return err
	}
	fmt.Fprintf(out, "The node that starts in %s will found a cluster.\n", c.Dir)
	return nil
}
