package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/nodedir"
)

// Server is a node with its disk and its ports.
type Server struct {
	// config is the configuration at the start.
	config  *config.Config
	options Options
	// settings are the current values of what CONFIG SET can change. They belong to the loop.
	settings settings.Settings
	// explicit names the settings that CONFIG REWRITE writes even with their default value, because
	// CONFIG SET has given it, and the node acts differently if it is not given.
	explicit []string
	// users is the access control list, which the node modifies. It belongs to the loop.
	users *acl.List
	// passwordless is set while the default user needs no password. It belongs to the loop.
	passwordless bool

	// firstBoot is set unless the node has restarted within the process.
	firstBoot bool
	// measureDisk is the function of that name. Tests replace it.
	measureDisk diskMeasure
	// diskSpace is its latest result, or nil.
	diskSpace atomic.Pointer[core.DiskMeasured]

	loop *loop
	// log writes to options.Log through limiter.
	log     *slog.Logger
	limiter *logging.Limiter
	// reloadSeconds is tls-auto-reload-interval, for the goroutine that waits for it.
	reloadSeconds atomic.Int64
	certificates  certificateWatch
	// clientPort and busPort are the ports that the server listens on.
	clientPort, busPort uint16
	directory           *nodedir.Directory
	takeOver            takeOver
	// saved is the path of this boot's last dump, or "". saveErr is the error of its last attempt.
	// Both belong to the loop.
	saved   string
	saveErr error
	// dumpPath is the directory's DumpPath, for the goroutine that watches it.
	dumpPath atomic.Pointer[string]
	// saving waits for the goroutines that write dumps.
	saving sync.WaitGroup
	// statistics are the node's command statistics. They and readiness belong to the loop.
	statistics *command.Statistics
	readiness  readinessCheck
}

// Open recovers the node from its directory and opens its ports. After an error, which is one
// line, nothing is left open. Otherwise the caller must call Run.
func Open(c *config.Config, options Options) (*Server, error) {
	s := newServer(c, options)
	s.firstBoot = true
	if err := s.open(); err != nil {
		return nil, err
	}
	return s, nil
}

func newServer(c *config.Config, options Options) *Server {
	limiter := logging.NewLimiter(options.Log.Handler())
	users := c.NewUsers()
	return &Server{
		config: c, options: options, settings: c.Settings, users: users, passwordless: users.Default().AnyPassword(),
		log: slog.New(limiter), limiter: limiter, statistics: command.NewStatistics(), measureDisk: measureDisk,
	}
}

// Run serves until ctx ends, a client sends SHUTDOWN or a fatal error occurs. It then closes
// everything that Open has opened. It starts the node again if that asks for it, and once if the
// directory turns out to be an older copy.
func (s *Server) Run(ctx context.Context) error {
	mayReuse := true
	for {
		restarts, err := s.serve(ctx, mayReuse)
		if !restarts {
			return err
		}
		if errors.Is(err, core.ErrBootReused) {
			s.log.Warn("restarting with a new boot number: the other members of the shard may have newer data", "reason", err)
			mayReuse = false
		}
		next := s.nextBoot()
		// The caller still has the first Server, and the next boot needs the memory.
		s.loop.node = nil
		if err := next.open(); err != nil {
			s.announceStopped()
			return err
		}
		s = next
	}
}

// nextBoot returns a server with the ports that this one has now, and with its own settings and
// users. The next boot finds the shared ones in its node log.
func (s *Server) nextBoot() *Server {
	c := *s.config
	c.Port = cmp.Or(c.Port, config.PortNumber(s.clientPort))
	c.ClusterPort = cmp.Or(c.ClusterPort, config.PortNumber(s.busPort))
	next := newServer(&c, s.options)
	next.settings, next.explicit, next.users = s.settings, s.explicit, s.users
	s.loop.node.RestoreOwnSettings(&next.settings)
	next.passwordless = next.users.Default().AnyPassword()
	return next
}

// serve runs one boot of the node, and reports whether another must follow, in which case it has
// not reported a stop. It shuts down cleanly when stop ends. mayReuse says whether
// core.ErrBootReused leads to another boot.
func (s *Server) serve(stop context.Context, mayReuse bool) (restarts bool, err error) {
	defer s.limiter.Close()
	unregister := context.AfterFunc(stop, s.loop.stop)
	defer unregister()

	// Background goroutines run until the loop has ended, which may be long after stop.
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	var background sync.WaitGroup
	s.loop.released = make(chan struct{}, 1)
	s.loop.onBootDurable = func() {
		background.Go(func() { s.watchBus(ctx) })
		background.Go(func() { s.watchDiskSpace(ctx) })
		background.Go(func() { s.directory.Watch(ctx, func() string { return *s.dumpPath.Load() }) })
		background.Go(func() { s.watchMemoryLimit(ctx) })
		background.Go(func() { s.reloadCertificates(ctx) })
		if watch := s.options.Host.WatchMemory; watch != nil {
			background.Go(func() { watch(ctx, s.loop.heldMemory) })
		}
	}
	s.loop.onStopCancelled = s.onStopCancelled
	s.loop.call = func(call *core.Call) {
		var secure *tls.Config
		if s.settings.BusTLS { // as in Redis, tls-replication does not apply to MIGRATE
			secure = s.loop.bus.clientTLS()
		}
		background.Go(func() {
			answer := callServer(ctx, call, secure)
			s.loop.mail.post(func() { s.loop.step(answer) })
		})
	}
	listening := sync.OnceFunc(func() {
		s.announceListening()
		resolver := s.newSeedResolver()
		background.Go(func() { resolver.run(ctx) })
		if s.takeOver.Waits {
			background.Go(func() { s.watchTakeOver(ctx, resolver) })
		}
		if s.mayUseReplicaOf() {
			background.Go(func() { s.watchReplicaOf(ctx, resolver) })
		}
	})
	s.loop.checkStart = func() bool {
		listening()
		if !s.ready() {
			return false
		}
		s.announceServing()
		return true
	}
	if hook := s.options.Hooks.Loading; hook != nil {
		s.loop.loader.progress = hook
	}
	s.readiness.stop = stop.Done()
	detach := s.options.Inspector.attach(s)
	err = s.loop.run()
	detach()
	if err == nil {
		err = s.checkDuplicate()
	}
	cancel()
	background.Wait()
	s.saving.Wait()
	// A node that has asked for a restart reads both logs again, so their failure does not matter.
	asked := s.loop.restarting && s.loop.fatal == nil && stop.Err() == nil
	restarts = asked || (mayReuse && errors.Is(err, core.ErrBootReused))
	if !restarts {
		err = cmp.Or(err, s.returnRedisFiles())
		if err == nil && s.loop.bootDurable && s.loop.loader.done {
			node := s.loop.node
			s.directory.RecordStop(nodedir.Stop{
				Node: node.ID(), Boot: node.Boot(), Keys: node.Space().Len(),
				LogOutdated: node.Outdated(), LogTurnedOn: s.loop.loader.turnedOn, SavedAll: s.savedAllKeys(),
			})
		}
		err = cmp.Or(err, s.checkKeysSaved())
		s.saveCounters()
		s.announceStopped()
	}
	return restarts, cmp.Or(err, s.close())
}

func (s *Server) announceStopped() {
	if hook := s.options.Hooks.Stopped; hook != nil {
		hook()
	}
}

// close closes the logs and unlocks the directory.
func (s *Server) close() error {
	return errors.Join(s.loop.logs[core.NodeLog].Close(), s.loop.logs[core.DataLog].Close(), s.directory.Close())
}
