// Package postgres makes a real PostgreSQL server a host of a simulation.
//
//	program ──simulated TCP──► relay ──Unix socket──► backend ┐ one for each connection,
//	                             └────control socket──► library ┘ inside the real server
//
// The relay is a step function. It lets one backend run at a time, for one turn, which lasts until
// that backend would block: for input, for a lock or in pg_sleep. It also stops before the commit
// of a write, where faults strike, and within a statement that a fault slows down. A turn takes no
// virtual time.
//
// The server is not changed, but it loads a small library, _preload/preload.c, which replaces the
// functions of the C library through which a backend waits, reads the clock, draws random numbers
// and learns process IDs. Timeouts and deadlock detection are therefore PostgreSQL's own code, on
// virtual time.
//
// Each run starts its own server on a copy of a template, so transaction IDs, object IDs and the
// order of rows repeat too.
//
// # Minor differences from a real server
//
// docs/simulator/postgres.md has the others.
//
//   - Databases are in UTF-8. They sort by the collation C, and classify characters by C.UTF-8 if
//     the machine has that locale.
//   - Of psql's commands, the setup knows only those in a plain dump of one database.
//   - COPY TO a file writes to the run's directory, where only COPY FROM finds it.
//   - The server sees every client on a Unix socket, so inet_client_addr() is null.
//   - There is no autovacuum and no parallel query. A restart keeps unlogged tables, and skips no
//     values of sequences.
//   - If a migration creates a role with the name under which a program has connected, the host
//     replaces that superuser and closes its connections.
//   - Under slow-statements, a statement without a query plan, such as COMMIT, waits before it
//     starts instead of while it runs.
//   - A connection that uses a minute of real CPU time fails the run as "unknown: budget".
package postgres
