// Package env is what the actors share.
package env
