package server

import (
	"fmt"
	"net"
	"strconv"
)

// checkDuplicate returns an error if the node stopped because another running node has its ID,
// which means that its directory is a copy. Such a node has served nothing.
func (s *Server) checkDuplicate() error {
	node := s.loop.node
	if _, copied := node.DuplicateOf(); !copied {
		return nil
	}
	original, _ := node.State().Node(node.ID()) // the configuration has the original's address
	first := net.JoinHostPort(original.Host, strconv.Itoa(int(original.ClientPort)))
	return fmt.Errorf("the node in %s is already running at %s: a copy of its directory cannot be used", s.config.Dir, first)
}
