package server

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
)

// CONFIG SET bind moves the listeners of all ports for clients. The cluster bus keeps its addresses
// until the next start, because the other nodes depend on them.

// rebind listens on the addresses of changed. If that fails, it listens on the old ones again.
func (s *Server) rebind(changed *settings.Settings) error {
	if changed.Bind == s.settings.Bind {
		return nil
	}
	var addresses config.BindList
	if err := addresses.UnmarshalText([]byte(changed.Bind)); err != nil {
		return command.SettingRefused("bind", "Failed to bind to specified addresses: "+err.Error())
	}
	// The bus moves to these addresses at the next start, which must not fail.
	if s.config.HasPrimaryPort() && !busAuthenticated(addresses, changed) {
		return command.SettingRefused("bind", errOpenBus.Error())
	}
	if announced := s.config.Bind[0].Address; changed.AnnouncedIP() == "" && !announced.IsUnspecified() && !covers(addresses, announced) {
		return command.SettingRefused("bind", "clients are redirected to "+announced.String()+": keep that address, or restart the node")
	}
	if err := s.listenAt(s.clientFlags(changed)); err != nil {
		s.restoreListeners()
		return command.SettingRefused("bind", "Failed to bind to specified addresses: "+err.Error())
	}
	changed.Bind = addresses.String()
	return nil
}

// covers reports whether a client can connect to an address if the node listens on the list.
func covers(list config.BindList, address netip.Addr) bool {
	return slices.ContainsFunc(list, func(b config.BindAddress) bool {
		return b.Address == address || b.Address.IsUnspecified() && b.Address.Is4() == address.Is4()
	})
}

// exposed reports whether other hosts can reach any of the addresses.
func exposed(list config.BindList) bool {
	return slices.ContainsFunc(list, func(b config.BindAddress) bool { return !b.Address.IsLoopback() })
}

// clientFlags returns the flags with the addresses that clients use under the given settings.
func (s *Server) clientFlags(current *settings.Settings) *config.Flags {
	flags := s.config.Flags
	_ = flags.Bind.UnmarshalText([]byte(current.Bind)) // it was checked when it was set
	return &flags
}

// restoreListeners listens on the addresses of the current settings again.
func (s *Server) restoreListeners() {
	if err := s.listenAt(s.clientFlags(&s.settings)); err != nil {
		s.log.Warn("cannot listen on the previous addresses again: use CONFIG SET bind, or restart the node", "error", err)
	}
}

// listenAt closes all listeners first, because a wildcard conflicts with every other address. After
// an error, only some of the ports may be open.
func (s *Server) listenAt(flags *config.Flags) error {
	clients, tlsPorts, primary := s.loop.clients, s.loop.tlsPorts, s.loop.primary
	if primary.closed || primary.unreachable {
		flags.PrimaryPort, flags.TLSPrimaryPort = 0, 0
	}
	primary.relay.Relisten(nil)
	if tlsPorts != nil {
		tlsPorts.closeListeners()
	}
	if err := clients.Relisten(nil); err != nil {
		return err
	}

	listeners, err := listenOnAll(flags, namedPort{"primary-port", flags.PrimaryPort})
	if err != nil {
		return err
	}
	primary.relay.Relisten(listeners)
	if tlsPorts != nil {
		if listeners, err = listenForTLS(flags); err != nil {
			return err
		}
		tlsPorts.accept(listeners)
	}
	client := namedPort{"port", config.PortNumber(s.clientPort)}
	if listeners, err = listenOnAll(flags, client, namedPort{"sentinel-port", flags.SentinelPort}); err != nil {
		return err
	}
	return clients.Relisten(listeners)
}
