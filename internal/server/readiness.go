package server

import (
	"cmp"
	"net/netip"

	"github.com/ember-cluster/ember/core"
)

// A node reports two stages of its start. It logs "listening" when its keys are loaded and it
// answers commands. It logs "serving" and notifies the service manager when it no longer refuses
// commands on keys because of its own start. The second stage may depend on other nodes.

// ready reports whether the node has reached the second stage. A node with neither cluster-init nor
// seed-peers does not wait for slots, because an administrator assigns them once it is ready.
func (s *Server) ready() bool {
	node := s.loop.node
	return node.Ready() && (len(s.config.SeedPeers) == 0 || node.State().AssignedSlots() > 0)
}

// logIdentity logs a stage of the start with the node's identity and ports.
func (s *Server) logIdentity(stage string) {
	node := s.loop.node
	s.log.Info(stage, "node", node.ID(), "name", s.config.Settings.AnnounceHumanName, "boot", node.Boot(),
		"client_port", s.clientPort, "tls_port", s.config.TLSPort, "cluster_port", s.busPort,
		"nodes", len(node.State().Nodes()), "version", core.Version)
}

// announceListening reports the first stage.
func (s *Server) announceListening() {
	s.logIdentity("listening")
	s.directory.ReportUnloadedDump(s.loadCommand)
	s.directory.ReportRemovedFiles(s.loop.node.Space().Len())
	s.saving.Go(s.directory.RemoveReplacedLog)
	s.reportDiskNeed()
	s.warnIfBusExposed()
	s.warnIfNoCipher(s.settings.Ciphers)
	if hook := s.options.Hooks.Listening; hook != nil {
		hook(s.status())
	}
}

// announceServing reports the second stage.
func (s *Server) announceServing() {
	s.removeFounderFile()
	s.warnIfDumpUnused()
	if s.directory.AdoptsAtStart() {
		s.adoptRedisFiles()
	}
	if err := s.directory.RetireReplicaDump(); err != nil {
		s.log.Warn("cannot rename the dump, which this replica has not loaded", "error", err)
	}
	s.logIdentity("serving")
	if hook := s.options.Hooks.Serving; hook != nil {
		hook(s.status())
	}
}

func (s *Server) status() Status {
	var host netip.Addr
	if ports := s.loop.bus.ports; len(ports) > 0 {
		host = ports[0].LocalAddress().Addr().Unmap()
	}
	return Status{
		ClientAddr: netip.AddrPortFrom(host, cmp.Or(s.clientPort, uint16(s.config.TLSPort))),
		BusAddr:    netip.AddrPortFrom(host, s.busPort),
		HasPeers:   len(s.config.SeedPeers) > 0 || len(s.loop.node.State().Nodes()) > 1,
		HasSlots:   s.loop.node.State().AssignedSlots() > 0,

		NoClusterHint: s.directory.NoClusterHint(s.options.NoClusterHint),
	}
}
