package main

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
)

func main() {
	bind := flag.String("bind", "127.0.0.1", "IPv4 address to listen on")
	port := flag.Int("port", 7000, "port to listen on")
	directory := flag.String("dir", ".", "directory of the log")
	replica := flag.Int("replica", 0, "port of the replica, at the same address (default: be the replica)")
	flag.Parse()
	err := run(*bind, *port, *replica, *directory) // returns only if it fails
	fmt.Fprintln(os.Stderr, "floor:", err)
	os.Exit(1)
}

func run(bind string, port, replica int, directory string) error {
	host, err := netip.ParseAddr(bind)
	if err != nil || !host.Is4() {
		return fmt.Errorf("%q is not an IPv4 address", bind)
	}
	if err := os.MkdirAll(directory, 0o777); err != nil {
		return err
	}
	return serve(host.As4(), port, replica, filepath.Join(directory, "floor.log"))
}
