package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disk"
)

// server is a node with its disk and its ports.
type server struct {
	command *commandLine
	loop    *loop
	log     *slog.Logger
	// output is where the log goes, nil if that is not ours to change.
	output *logOutput
	// clientPort and busPort are the ports that it listens on.
	clientPort, busPort uint16
	memory              *memoryKeeper
	directory           nodeDirectory
	// saving is the writing of a dump beside the loop.
	saving sync.WaitGroup
}

// openServer recovers the node from its directory and opens the ports. Whatever is missing is told in one line, and nothing is
// left open then.
func openServer(c *commandLine, log *slog.Logger) (*server, error) {
	directory, err := disk.Open(c.Dir)
	if err != nil {
		return nil, err
	}
	s, err := openNode(c, log, directory)
	if err != nil {
		_ = directory.Close() // nothing was written by us
		return nil, err
	}
	return s, nil
}

// nodeDirectory is what a node keeps its logs in, locked. It is a disk.Directory, but for tests.
type nodeDirectory interface {
	storage.Directory
	UsedBefore() bool
	Close() error
}

func openNode(c *commandLine, log *slog.Logger, directory nodeDirectory) (*server, error) {
	journal, recovered, err := openNodeLog(directory, c.Dir)
	if err != nil {
		return nil, err
	}
	if recovered.Position == 0 && directory.UsedBefore() {
		log.Warn("this node is a new one, though its directory was used before: if a node has lived there, its state is gone", "dir", c.Dir)
	}
	data, err := openDataLog(c, directory)
	if err != nil {
		_ = journal.close()
		return nil, err
	}
	s, err := openPorts(c, log, recovered, journal, data)
	if err != nil {
		_ = errors.Join(journal.close(), data.close()) // nothing was appended
		return nil, err
	}
	s.directory = directory
	return s, nil
}

func openPorts(c *commandLine, log *slog.Logger, recovered core.Recovered, journal, data *journal) (opened *server, err error) {
	var undo []func()
	defer func() {
		for _, step := range slices.Backward(undo) {
			if err != nil {
				step()
			}
		}
	}()
	listeners, clientPort, err := listenForClients(&c.nodeFlags)
	if err != nil {
		return nil, err
	}
	undo = append(undo, func() { closeAll(listeners) })
	l := &loop{log: log, clock: newNodeClock(), bus: newBus(), mail: newMailbox()}
	l.logs[core.NodeLog].journal, l.logs[core.DataLog].journal = journal, data
	l.loading = newLoading(l, c.Dir, c.changeable.AppendOnly)
	l.loading.dump, l.loading.joins = c.dumpToLoad(), len(c.SeedPeers) > 0 && !bool(c.ClusterInit)
	if c.TLSPort != 0 {
		if l.gate, err = openTLSGate(c, log); err != nil {
			return nil, err
		}
		undo = append(undo, l.gate.closeListeners)
	}
	secrets, err := clusterSecrets(&c.changeable)
	if err != nil {
		return nil, err
	}
	busPort, err := l.openBus(&c.nodeFlags, secrets, sealModes[c.changeable.ClusterSecretMode])
	if err != nil {
		return nil, err
	}
	undo = append(undo, func() {
		l.mail.close()
		_ = l.bus.close() // nothing was sent
	})
	options := c.nodeOptions(cmp.Or(clientPort, uint16(c.TLSPort)), busPort)
	s := &server{command: c, loop: l, log: log, clientPort: clientPort, busPort: busPort}
	options.MaxDatagram, options.DataLog = l.bus.maxDatagram(), true
	s.memory = newMemoryKeeper(l.heldMemory)
	s.connect(&options)
	if l.node, err = core.New(options, recovered); err != nil {
		return nil, explainLoss(c.Dir, len(recovered.Records), err)
	}
	driver := c.driver
	driver.clock, driver.class = l.clock.now, l.node.OutputClass
	if l.clients, err = newClientDriver(c.Loop, listeners, driver, log); err != nil {
		return nil, err
	}
	l.mail.begin(l.clients.wake)
	if l.gate != nil {
		l.gate.start(l.clients)
	}
	return s, nil
}

// connect lets the node reach what is around it. The loop calls all of these, through the node.
func (s *server) connect(options *core.Options) {
	options.Reconfigure = s.reconfigure
	options.UsersChanged = s.usersChanged
	if file := s.command.userFile(); file != nil {
		file.log = s.log
		options.UserFile = file
	}
	options.PurgeMemory = s.memory.purge
	options.Sleep = time.Sleep //nolint:forbidigo // DEBUG SLEEP asks for just that
	options.SaveDump, options.SaveDiscarded = s.saveDump, s.saveDiscarded
	options.Queued = func(client core.ClientID) int { return s.loop.clients.queued(client) }
	options.Unread = func() int { return s.loop.clients.unread() }
	options.Process.Refused = func() uint64 { return s.loop.clients.refused() }
	options.Process.Info = s.processInfo
	options.Process.Stats = func() []command.Field { return s.loop.bus.stats() }
	if s.command.ConfigFile != "" {
		options.Rewrite = s.command.rewriteFile
	}
}

// newClientDriver serves the clients that connect to the listeners, which it takes over.
func newClientDriver(kind loopKind, listeners []net.Listener, options driverOptions, log *slog.Logger) (clientDriver, error) {
	if kind == loopEpoll {
		return newEpollDriver(listeners, options, log)
	}
	return newNetDriver(listeners, options, log), nil
}

// serve runs the node until it is stopped.
func (s *server) serve() error {
	findMemoryRoom().keepTo(s.log)
	// The loop keeps its thread, and with it what the processor remembers of it.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ctx, cancel := context.WithCancel(context.Background())
	var beside sync.WaitGroup
	s.loop.onOpened = func() {
		beside.Go(func() { s.watchBus(ctx) })
		beside.Go(func() { s.memory.run(ctx) })
	}
	ready := make(chan struct{})
	listening := sync.OnceFunc(func() {
		s.announceListening()
		resolver := s.newSeedResolver()
		beside.Go(func() { resolver.run(ctx) })
		beside.Go(func() { s.notifyWhenReady(ctx, ready) })
	})
	s.loop.checkStart = func() bool {
		listening()
		if !s.ready() {
			return false
		}
		s.logIdentity("serving")
		close(ready)
		return true
	}
	s.loop.loading.progress = s.announceLoading
	if s.output != nil {
		s.output.calm.begin()
	}
	err := s.loop.run()
	if err == nil {
		err = s.copied()
	}
	cancel()
	beside.Wait()
	s.saving.Wait()
	s.announceEnd()
	return cmp.Or(err, s.close())
}

// close gives the logs and their directory back.
func (s *server) close() error {
	return errors.Join(s.loop.logs[core.NodeLog].close(), s.loop.logs[core.DataLog].close(), s.directory.Close())
}
