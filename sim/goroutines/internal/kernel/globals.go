//go:build linux && (amd64 || arm64)

package kernel

import (
	"flag"
	"log" //nolint:depguard // simulated programs use it
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"strings"
	"unsafe"
)

// globals holds a process's own values of some global variables. If hosts shared them, one would
// use another's connections, flags and log file,
// and a second boot would define its handlers and flags twice.
//
// Its functions are hidden from the race detector, which cannot see that no goroutine runs
// meanwhile.
type globals struct {
	transport   http.RoundTripper
	mux         *http.ServeMux
	log         *log.Logger
	slog        *slog.Logger
	args        []string
	commandLine *flag.FlagSet
	flags       []variable // of the flags that were defined before the run
}

//go:norace
func newGlobals(args []string) *globals {
	g := &globals{transport: http.DefaultTransport, mux: http.NewServeMux(), args: args}
	if transport, ok := g.transport.(*http.Transport); ok {
		g.transport = transport.Clone()
	}
	g.log, g.slog = log.New(log.Writer(), log.Prefix(), log.Flags()), slog.Default()
	g.commandLine = flag.NewFlagSet(args[0], flag.ExitOnError)
	g.commandLine.Usage = flag.CommandLine.Usage
	flag.VisitAll(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "test.") {
			return
		}
		g.commandLine.Var(f.Value, f.Name, f.Usage)
		if v := flagVariable(f.Value); v != nil {
			g.flags = append(g.flags, v)
		}
	})
	return g
}

// swap exchanges the values with the variables, before and after each step.
//
//go:norace
func (g *globals) swap() {
	g.transport, http.DefaultTransport = http.DefaultTransport, g.transport
	g.mux, http.DefaultServeMux = http.DefaultServeMux, g.mux
	g.log, g.slog = swapDefault(g.log), swapDefault(g.slog)
	g.args, os.Args = os.Args, g.args
	g.commandLine, flag.CommandLine = flag.CommandLine, g.commandLine
	for _, v := range g.flags {
		v.swap()
	}
}

// swapDefault calls the method that the overlay adds to loggers.
func swapDefault[L any](logger *L) *L {
	return any(logger).(interface{ EmberSwapDefault() *L }).EmberSwapDefault()
}

// A variable is a process's own value of a global variable.
type variable interface{ swap() }

type typedVariable[T any] struct {
	global *T
	own    T
}

//go:norace
func newVariable[T any](address unsafe.Pointer) variable {
	return &typedVariable[T]{global: (*T)(address), own: *(*T)(address)}
}

//go:norace
func (v *typedVariable[T]) swap() { v.own, *v.global = *v.global, v.own }

// flagVariable returns the variable behind a flag, or nil unless it is a boolean, number or string.
func flagVariable(value flag.Value) variable {
	pointer := reflect.ValueOf(value)
	if pointer.Kind() != reflect.Pointer || pointer.IsNil() {
		return nil
	}
	switch pointer.Elem().Kind() {
	case reflect.Bool:
		return newVariable[bool](pointer.UnsafePointer())
	case reflect.Int, reflect.Int64, reflect.Uint, reflect.Uint64, reflect.Float64:
		return newVariable[uint64](pointer.UnsafePointer())
	case reflect.String:
		return newVariable[string](pointer.UnsafePointer())
	}
	return nil
}
