package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// This file finds passwords in commands, because the slow log, MONITOR and error messages show
// commands to other people. Commands can be misspelt, truncated or have extra words, so the rule is
// to show only what is known to be harmless, rather than to hide what is known to be secret.

// hidesSetting is IsSecret for CONFIG SET. It shows the names of settings, and the values of
// harmless ones. It shows an unknown name only in the first position, because a later one may be
// part of a password with spaces.
func hidesSetting(args [][]byte, index int) bool {
	switch {
	case index <= 2:
		return false
	case index%2 == 0:
		return !settings.Exists(string(args[index]))
	}
	return !settings.Exists(string(args[index-1])) || settings.IsSecret(string(args[index-1]))
}

// hidesHello is IsSecret for HELLO. It shows the version, the option keywords and the client name.
func hidesHello(args [][]byte, index int) bool {
	at := 1
	if len(args) > 1 {
		if _, version := keyspace.ParseInteger(args[1]); version {
			at = 2
		}
	}
	if index < at {
		return false
	}
	for at < len(args) {
		switch {
		case isWord(args[at], "auth"):
			if index < at+3 {
				return index > at
			}
			at += 3
		case isWord(args[at], "setname"):
			if index < at+2 {
				return false
			}
			at += 2
		default:
			return true
		}
	}
	return true
}

// hidesCredentials is IsSecret for MIGRATE and for unknown commands, whose credentials can be
// anywhere. It hides what follows a keyword such as AUTH or AUTH2.
func hidesCredentials(args [][]byte, index int) bool {
	for back := 1; back <= 2 && index-back >= 0; back++ {
		word := args[index-back]
		if isWord(word, "auth2") || back == 1 && (isWord(word, "auth") || isWord(word, "auth-pass") || settings.IsSecret(string(word))) {
			return true
		}
	}
	return false
}

// hidden replaces a secret argument.
var hidden = []byte("(redacted)")

// redacted returns args with the secrets replaced.
func (s *Spec) redacted(args [][]byte) [][]byte {
	if s.IsSecret == nil {
		return args
	}
	redacted := make([][]byte, len(args))
	for i := range args {
		redacted[i] = args[i]
		if s.IsSecret(args, i) {
			redacted[i] = hidden
		}
	}
	return redacted
}
