// Package daemon runs a server as the only task of a process. It owns all process-wide state:
// signals, GOMAXPROCS, garbage collector tuning, the memory limit, huge pages, systemd
// notification, the pidfile, daemonize and pprof.
//
// Package server reaches these only through server.Host and server.Hooks, so a node that is
// embedded in another program changes none of them.
package daemon
