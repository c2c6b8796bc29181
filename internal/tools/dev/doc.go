// Package dev implements `embernode dev`, which runs a cluster of child processes on this host.
package dev
