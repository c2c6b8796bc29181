package server

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// open locks the node's directory and opens the node in it.
func (s *Server) open() error {
	directory, err := nodedir.Open(s.directoryOptions())
	if err != nil {
		return err
	}
	if err := s.openNode(directory); err != nil {
		_ = directory.Close() // nothing was written
		return err
	}
	return nil
}

func (s *Server) directoryOptions() nodedir.Options {
	return nodedir.Options{
		Config: s.config, Settings: &s.settings, Log: s.log, FirstBoot: s.firstBoot, Unsynced: s.options.Unsynced,
		AOFDirectory: s.foreignValue("appenddirname"), AOFName: s.foreignValue("appendfilename"),
	}
}

func (s *Server) useDirectory(directory *nodedir.Directory) {
	s.directory, s.config = directory, directory.Config
	s.dumpPath.Store(new(directory.DumpPath()))
	s.takeOver = takeOver{TakeOver: &directory.TakeOver, agrees: map[wire.NodeID]bool{}}
}

func (s *Server) openNode(directory *nodedir.Directory) error {
	s.useDirectory(directory)
	s.dropBallastIfFull()
	nodeWAL, recovered, err := s.directory.OpenNodeLog(s.checkNotTakenOver)
	if err != nil {
		return err
	}
	s.config = s.directory.Config
	if s.firstBoot {
		if err := s.checkOriginalStopped(recovered); err != nil {
			_ = nodeWAL.Close() // nothing was appended
			return err
		}
	}
	if recovered.Copied = recovered.Position > 0 && s.directory.IsCopy(); recovered.Copied {
		s.log.Info("the directory is a copy, and may be outdated: starting as a node that is restored from a backup", "dir", s.config.Dir)
	}
	if err := s.directory.PlanStart(recovered); err != nil {
		_ = nodeWAL.Close()
		return err
	}
	data, err := s.openDataLog(s.directory.Logs)
	if err != nil {
		_ = nodeWAL.Close()
		return err
	}
	if err := s.openPorts(recovered, nodeWAL, data); err != nil {
		_ = errors.Join(nodeWAL.Close(), data.Close()) // nothing was appended
		return err
	}
	return nil
}

func (s *Server) openPorts(recovered core.Recovered, nodeWAL, data *wal.Log) (err error) {
	secondBusPort := s.chooseClusterPort(recovered)
	c, log := s.config, s.log
	hasBus := !s.directory.InMemory && needsBus(c, recovered)
	loaded, err := checkPorts(c, &s.settings, hasBus)
	if err != nil {
		return err
	}
	var undo []func()
	defer func() {
		for _, step := range slices.Backward(undo) {
			if err != nil {
				step()
			}
		}
	}()
	flags := s.clientFlags(&s.settings)
	listeners, clientPort, err := listenForClients(flags, c.OnlyUnixSocket())
	if err != nil {
		return err
	}
	l := &loop{log: log, eventLog: s.options.Log, clock: newNodeClock(), bus: newBus(), mail: newMailbox()}
	l.busy.Send = l.bus.sendDatagram
	driver := s.driverOptions()
	driver.Clock, driver.Class = l.clock.now, func(client core.ClientID) settings.OutputClass { return l.node.OutputClass(client) }
	driver.Blocked = func(client core.ClientID) bool { return l.node.Blocked(client) }
	driver.Unauthenticated = func(client core.ClientID) bool { return l.node.Unauthenticated(client) }
	driver.ReadSize = l.splitter.readSize
	if l.clients, err = clientio.New(c.Loop, listeners, driver, log); err != nil {
		return err
	}
	undo = append(undo, func() { l.clients.Shutdown(0) })
	l.bus.setTLS(loaded.nodeTLS)
	l.bus.tunnels.Fallback = c.HasRedisCommandLine()
	l.bus.configureTunnels(&s.settings)
	s.reloadSeconds.Store(s.settings.ReloadInterval)
	l.bus.poller, _ = l.clients.(clientio.StreamPoller)
	if s.options.Host.Processors >= clientio.MinEpollProcessors {
		l.syncWaker, _ = l.clients.(clientio.ThreadWaker)
	}
	l.wallOffset, l.onConfigured = cmp.Or(s.options.WallOffset, new(atomic.Int64)), s.options.Hooks.Configured
	l.logs[core.NodeLog].Log, l.logs[core.DataLog].Log = nodeWAL, data
	l.loader = newLoader(l, c.Dir, s.settings.AppendOnly)
	l.loader.plan, l.loader.options, l.loader.joins = &s.directory.Plan, s.loadOptions(), len(c.SeedPeers) > 0 && !s.mayFound()
	l.loader.onDumpLoaded = s.directory.RecordLoadedDump
	if s.takeOver.Waits {
		l.beforeEffects = s.advanceTakeOver
	}
	if s.directory.Plan.IgnoresLog {
		l.loader.keepLog = func() error { return s.directory.CopyIgnoredLog(l.loader.skip) }
	}
	l.loader.databases = c.Databases()
	if loaded.clientTLS != nil {
		if l.tlsPorts, err = openTLSPorts(flags, &s.settings, loaded.clientTLS, log); err != nil {
			return err
		}
		undo = append(undo, l.tlsPorts.closeListeners)
	}
	s.watchCertificates(loaded.nodeTLS, loaded.clientTLS)
	var busPort uint16
	if hasBus {
		l.bus.maxInbound = inboundShare(c.Bind, secondBusPort != 0)
		if busPort, err = l.openBus(&c.Flags, loaded.secrets, sealModes[s.settings.ClusterSecretMode]); err != nil {
			return err
		}
	}
	if secondBusPort != 0 {
		l.openSecondPort(secondBusPort, loaded.secrets, sealModes[s.settings.ClusterSecretMode])
	}
	undo = append(undo, func() {
		l.mail.close()
		_ = l.bus.close() // nothing was sent
	})
	if l.primary, err = s.openPrimaryPort(l, driver); err != nil {
		return err
	}
	undo = append(undo, func() { l.primary.relay.Close(0) })
	options := s.nodeOptions(cmp.Or(clientPort, uint16(c.TLSPort)), busPort)
	s.loop, s.clientPort, s.busPort = l, clientPort, busPort
	options.MaxDatagram, options.DataLog = l.bus.maxDatagram(), true
	s.connect(&options)
	if l.node, err = core.New(options, recovered); err != nil {
		return wal.ExplainNodeLogError(c.Dir, len(recovered.Records), err)
	}
	l.mail.begin(l.clients.Wake)
	l.primary.relay.Start()
	if c.HasPrimaryPort() {
		l.primary.relay.Probe()
	}
	if l.tlsPorts != nil {
		l.tlsPorts.start(l.clients, l.primary.relay)
	}
	return nil
}

// connect sets the callbacks through which the node reaches the server. They all run on the loop.
func (s *Server) connect(options *core.Options) {
	options.Reconfigure = s.reconfigure
	options.UsersChanged = s.usersChanged
	options.ExcludesHost = s.excludesHost
	if file := s.config.UserFile(s.log); file != nil {
		options.UserFile = file
	}
	options.Sleep = time.Sleep //nolint:forbidigo // for DEBUG SLEEP
	options.SaveDump, options.SaveDiscarded = s.saveDump, s.saveDiscarded
	options.SaveAtStop = s.directory.SavesForRedis
	options.ReadLog, options.Restart = s.readDataLog, s.loop.restart
	options.MeasureLog = s.loop.logs[core.DataLog].Measure
	options.Queued = func(client core.ClientID) int { return s.loop.clients.Queued(client) }
	options.Unread = func() int { return s.loop.clients.TotalQueued() }
	options.Process.Refused = func() uint64 { return s.loop.clients.Rejected() }
	options.Process.Info = s.processInfo
	options.Process.Stats = func() []command.Field {
		return slices.Concat(s.loop.bus.stats(), []command.Field{s.busProtection()}, s.loop.primary.stats())
	}
	if s.config.ConfigFile != "" {
		options.Rewrite = s.rewriteConfig
	}
}
