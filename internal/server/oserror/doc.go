// Package oserror formats operating system errors as the C library does, because Redis's replies
// contain those texts.
package oserror
