// Package oserror words errors of the operating system as the C library does, because Redis's
// replies contain those texts.
package oserror
