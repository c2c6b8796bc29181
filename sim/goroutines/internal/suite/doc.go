// Package suite measures what the defaults of package goroutines find. Its tests have small
// programs with one bug each, and a corrected twin of each program.
//
// The kinds of bug come from three studies: GoBench (Yuan et al., CGO 2021) for goroutines, ALICE
// (Pillai et al., OSDI 2014) for files, and TaxDC (Leesatapornwongsa et al., ASPLOS 2016) for
// messages. No program sets its own faults or pace.
//
// To read the report of a bug, with its page in a directory:
//
//	BUGS=$PWD/reports go test ./sim/goroutines/internal/suite -run TestPrograms/lock-order
package suite
