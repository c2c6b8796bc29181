// Package postgres tests goroutines.Postgres with real drivers. The tests need PostgreSQL and a C
// compiler:
//
//	go -C integration test -tags external ./postgres
package postgres
