package server

import (
	"fmt"
	"net"
	"strconv"
)

// copied returns an error if the node has stopped because it is the second one of its identity: its directory is a copy of that of
// another node, which is running. Nothing was served then.
func (s *Server) copied() error {
	node := s.loop.node
	if _, copied := node.CopyOf(); !copied {
		return nil
	}
	original, _ := node.State().Node(node.ID()) // the configuration has the first one
	first := net.JoinHostPort(original.Host, strconv.Itoa(int(original.ClientPort)))
	return fmt.Errorf("the node in %s is running at %s already: a copy of its directory cannot be used", s.config.Dir, first)
}
