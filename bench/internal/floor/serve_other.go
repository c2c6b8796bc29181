//go:build !linux

package main

import "errors"

func serve([4]byte, int, int, string) error { return errors.New("the floor needs Linux") }
