package server

import (
	"net/netip"
	"strings"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/server/nodedir"
)

// unloadedDumpFields returns fields for INFO persistence, if there is such a dump.
func (s *Server) unloadedDumpFields() []command.Field {
	path := s.directory.UnloadedDump()
	if path == nil {
		return nil
	}
	return []command.Field{
		{Name: "ember_unloaded_dump", Value: nodedir.ShellPath(*path)},
		{Name: "ember_unloaded_dump_command", Value: s.loadCommand(*path)},
	}
}

// loadCommand returns a command for the node's host that replaces its shard's keys with those of a
// dump. The loop calls it.
func (s *Server) loadCommand(path string) string {
	words := []string{"embernode", "restore-cluster", "--flush"}
	node := s.loop.node
	if own := node.State().SlotsOf(shardOf(node)); own.Len() < node.State().AssignedSlots() {
		words = append(words, "--slots", nodedir.ShellWord(own.String()))
	}
	words = append(words, nodedir.ShellPath(path))
	host := s.config.Bind[0].Address
	if host.IsUnspecified() {
		host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	switch {
	case s.config.OnlyUnixSocket():
		words = append(words, "--socket", nodedir.ShellPath(s.config.UnixSocket))
	case s.clientPort == 0:
		words = append(words, "--tls", nodedir.ShellWord(netip.AddrPortFrom(host, uint16(s.config.TLSPort)).String()))
	default:
		words = append(words, nodedir.ShellWord(netip.AddrPortFrom(host, s.clientPort).String()))
	}
	return strings.Join(words, " ")
}
