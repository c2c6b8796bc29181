package core

import "github.com/ember-cluster/ember/core/store/command"

// RunScript implements command.Scripts.
func (n commandHost) RunScript(ctx *command.Context, call *command.ScriptCall) {
	n.scripts.RunScript(ctx, call, n.memory.Full, ctx.Reply == &n.muted)
}

// LoadScript implements command.Scripts.
func (n commandHost) LoadScript(source []byte) (digest string, err error) {
	return n.scripts.LoadScript(source)
}

// HasScript implements command.Scripts.
func (n commandHost) HasScript(digest []byte) bool { return n.scripts.HasScript(digest) }

// FlushScripts implements command.Scripts.
func (n commandHost) FlushScripts() { n.scripts.FlushScripts() }

// KillScript implements command.Scripts.
func (n commandHost) KillScript(function bool) error { return n.scripts.KillScript(function) }

// LetScriptsDebug implements command.Debugger.
func (n commandHost) LetScriptsDebug(allowed bool) { n.scripts.Debug = allowed }

// LoadLibrary implements command.Functions.
func (n commandHost) LoadLibrary(code []byte, replace bool) (name string, err error) {
	return n.scripts.LoadLibrary(code, replace)
}

// DeleteLibrary implements command.Functions.
func (n commandHost) DeleteLibrary(name []byte) bool { return n.scripts.DeleteLibrary(name) }

// FlushLibraries implements command.Functions.
func (n commandHost) FlushLibraries() { n.scripts.FlushLibraries() }

// RestoreLibraries implements command.Functions.
func (n commandHost) RestoreLibraries(codes []string, flush, replace bool) error {
	return n.scripts.RestoreLibraries(codes, flush, replace)
}

// Libraries implements command.Functions.
func (n commandHost) Libraries() []command.Library { return n.scripts.Libraries() }

// CountFunctions counts the result of Libraries and its functions, in constant time.
func (n commandHost) CountFunctions() (libraries, functions int) { return n.scripts.CountFunctions() }

// RunningFunction implements command.Functions.
func (n commandHost) RunningFunction() (running command.RunningFunction, ok bool) {
	return n.scripts.RunningFunction()
}
