package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// programsVariable names the directory of PostgreSQL's programs.
const programsVariable = "SIM_POSTGRES"

// oldestRelease is the first without a collector of statistics, which would run on real time.
const oldestRelease = 15

const advice = `Install PostgreSQL's server and a C compiler, for example:
	Debian, Ubuntu:  apt-get install postgresql gcc
	Fedora:          dnf install postgresql-server postgresql-contrib gcc
No server needs to run. For programs in another place, set ` + programsVariable + ` to the directory that has initdb.`

// An installation has the programs that the host needs.
type installation struct {
	programs string // the directory of initdb and postgres
	compiler []string
}

// findInstallation returns an error, with advice, if a program is missing.
func findInstallation() (installation, error) {
	programs, err := findPrograms()
	if err != nil {
		return installation{}, fmt.Errorf("%w. %s", err, advice)
	}
	compiler := strings.Fields(os.Getenv("CC"))
	if len(compiler) == 0 {
		compiler = []string{"cc"}
	}
	if _, err := exec.LookPath(compiler[0]); err != nil {
		return installation{}, fmt.Errorf("there is no C compiler %q for the library that the server loads. %s", compiler[0], advice)
	}
	return installation{programs, compiler}, nil
}

// findPrograms looks in the variable, in PATH, and then where distributions keep their releases.
func findPrograms() (string, error) {
	hasServer := func(directory string) bool {
		_, noInitdb := os.Stat(filepath.Join(directory, "initdb"))
		_, noPostgres := os.Stat(filepath.Join(directory, "postgres"))
		return noInitdb == nil && noPostgres == nil
	}
	if directory := os.Getenv(programsVariable); directory != "" {
		if !hasServer(directory) {
			return "", fmt.Errorf("%s is %s, which lacks initdb or postgres", programsVariable, directory)
		}
		return filepath.Abs(directory)
	}
	debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	redHat, _ := filepath.Glob("/usr/pgsql-*/bin")
	releases := slices.Concat(debian, redHat)
	slices.SortStableFunc(releases, func(a, b string) int { return cmp.Compare(firstNumber(b), firstNumber(a)) })
	candidates := slices.Concat(filepath.SplitList(os.Getenv("PATH")), releases)
	if i := slices.IndexFunc(candidates, hasServer); i >= 0 {
		return filepath.Abs(candidates[i])
	}
	return "", errors.New("PostgreSQL is not installed")
}

// release returns the major version of the server.
func (in installation) release() (int, error) {
	version, err := exec.Command(filepath.Join(in.programs, "postgres"), "--version").CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("running postgres in %s: %w: %s", in.programs, err, version)
	}
	release := firstNumber(string(version))
	if release < oldestRelease {
		return 0, fmt.Errorf("%s has %s, but the oldest supported release is %d. %s",
			in.programs, strings.TrimSpace(string(version)), oldestRelease, advice)
	}
	return release, nil
}

// firstNumber returns 0 for a text without digits.
func firstNumber(text string) int {
	numbers := strings.FieldsFunc(text, func(r rune) bool { return r < '0' || r > '9' })
	if len(numbers) == 0 {
		return 0
	}
	n, _ := strconv.Atoi(numbers[0])
	return n
}
