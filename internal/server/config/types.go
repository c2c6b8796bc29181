package config

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

// This file has the types of the fields of Flags.

// The values of LoopKind.
const (
	LoopNet   = "net"
	LoopEpoll = "epoll"
)

// LoopKind selects the I/O driver for clients.
type LoopKind string

// UnmarshalText accepts the drivers that this platform has.
func (v *LoopKind) UnmarshalText(text []byte) error {
	*v = LoopKind(strings.ToLower(string(text)))
	switch {
	case *v == LoopEpoll && defaultLoop != LoopEpoll:
		return errors.New("this system does not have epoll: argument must be 'net'")
	case *v != LoopEpoll && *v != LoopNet:
		return errors.New("argument must be 'epoll' or 'net'")
	}
	return nil
}

// yesNo is "yes" or "no".
type yesNo string

// UnmarshalText accepts either word in any case.
func (v *yesNo) UnmarshalText(text []byte) error {
	*v = yesNo(strings.ToLower(string(text)))
	if *v != "yes" && *v != "no" {
		return errors.New("argument must be 'yes' or 'no'")
	}
	return nil
}

// toggle is a yesNo that is stored as a bool.
type toggle bool

// UnmarshalText accepts "yes" or "no" in any case.
func (v *toggle) UnmarshalText(text []byte) error {
	var word yesNo
	err := word.UnmarshalText(text)
	*v = word == "yes"
	return err
}

// String returns "yes" or "no".
func (v toggle) String() string {
	if v {
		return "yes"
	}
	return "no"
}

// PortNumber is a TCP or UDP port, or 0 for a free one.
type PortNumber uint16

// UnmarshalText parses a decimal number.
func (v *PortNumber) UnmarshalText(text []byte) error {
	number, err := parseInteger(text, 0, math.MaxUint16)
	*v = PortNumber(number)
	return err
}

// count is a positive 32-bit integer.
type count int

// UnmarshalText parses a decimal number.
func (v *count) UnmarshalText(text []byte) error {
	number, err := parseInteger(text, 1, math.MaxInt32)
	*v = count(number)
	return err
}

// threadCount is a number of threads. The Go runtime allocates memory for each.
type threadCount int

// UnmarshalText parses a decimal number.
func (v *threadCount) UnmarshalText(text []byte) error {
	number, err := parseInteger(text, 1, 1024)
	*v = threadCount(number)
	return err
}

// ppm is a fraction in parts per million.
type ppm int64

// UnmarshalText parses a decimal number.
func (v *ppm) UnmarshalText(text []byte) error {
	number, err := parseInteger(text, 0, 1_000_000)
	*v = ppm(number)
	return err
}

func parseInteger(text []byte, low, high int64) (int64, error) {
	number, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || number < low || number > high {
		return 0, fmt.Errorf("argument must be between %d and %d, not %q", low, high, text)
	}
	return number, nil
}

var zonePattern = regexp.MustCompile(`^[a-zA-Z0-9._:/-]*$`)

// zoneName is a failure domain, or empty.
type zoneName string

// UnmarshalText checks the length and the characters.
func (v *zoneName) UnmarshalText(text []byte) error {
	if len(text) > topology.MaxZone || !zonePattern.Match(text) {
		return fmt.Errorf("argument must be at most %d letters, digits or any of . - _ : /", topology.MaxZone)
	}
	*v = zoneName(text)
	return nil
}

// permission is a file mode, written in octal.
type permission uint16

// UnmarshalText parses octal digits.
func (v *permission) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(string(text), 8, 16)
	if err != nil || number > 0o777 {
		return fmt.Errorf("argument must be an octal mode up to 777, not %q", text)
	}
	*v = permission(number)
	return nil
}

// String formats the mode in octal.
func (v permission) String() string { return strconv.FormatUint(uint64(v), 8) }

// LoopbackAddr is a loopback address with a port, or empty.
type LoopbackAddr string

// UnmarshalText parses an address such as 127.0.0.1:6060.
func (v *LoopbackAddr) UnmarshalText(text []byte) error {
	if len(text) > 0 {
		if address, err := netip.ParseAddrPort(string(text)); err != nil || !address.Addr().IsLoopback() {
			return fmt.Errorf("argument must be a loopback address and a port, such as 127.0.0.1:6060, not %q", text)
		}
	}
	*v = LoopbackAddr(text)
	return nil
}

// ListenAddr is an optional IP address with a port, or empty.
type ListenAddr string

// UnmarshalText parses an address such as 10.0.0.7:9121, or :9121 for all interfaces.
func (v *ListenAddr) UnmarshalText(text []byte) error {
	address := string(text)
	if strings.HasPrefix(address, ":") {
		address = "0.0.0.0" + address
	}
	if _, err := netip.ParseAddrPort(address); err != nil && address != "" {
		return fmt.Errorf("argument must be an IP address and a port, such as 127.0.0.1:9121, or :9121 for all interfaces, not %q", text)
	}
	*v = ListenAddr(text)
	return nil
}

// BindList is a list of addresses to listen on.
type BindList []BindAddress

// BindAddress is an address to listen on.
type BindAddress struct {
	Address netip.Addr
	// Optional is set if the address is skipped when the host does not have it.
	Optional bool
}

// parseBindAddress parses an IP address, "localhost", "*" (every IPv4 address) or "::*" (every IPv6
// address). The prefix "-" makes it optional.
func parseBindAddress(word string) (BindAddress, error) {
	text, optional := strings.CutPrefix(word, "-")
	switch text {
	case "*":
		return BindAddress{netip.IPv4Unspecified(), optional}, nil
	case "::*":
		return BindAddress{netip.IPv6Unspecified(), optional}, nil
	case "localhost":
		return BindAddress{netip.AddrFrom4([4]byte{127, 0, 0, 1}), optional}, nil
	}
	address, err := netip.ParseAddr(text)
	if err != nil {
		return BindAddress{}, fmt.Errorf("argument must be IP addresses or *, not %q", word)
	}
	return BindAddress{address.Unmap(), optional}, nil
}

// String formats the address as in the bind setting.
func (b BindAddress) String() string {
	text := b.Address.String()
	switch b.Address {
	case netip.IPv4Unspecified():
		text = "*"
	case netip.IPv6Unspecified():
		text = "::*"
	}
	if b.Optional {
		return "-" + text
	}
	return text
}

// splitList splits at commas, spaces and tabs.
func splitList(text []byte) []string {
	return strings.FieldsFunc(string(text), func(c rune) bool { return c == ' ' || c == ',' || c == '\t' })
}

// UnmarshalText parses a list of at least one address.
func (v *BindList) UnmarshalText(text []byte) error {
	var list BindList
	for _, word := range splitList(text) {
		address, err := parseBindAddress(word)
		if err != nil {
			return err
		}
		list = append(list, address)
	}
	if len(list) == 0 {
		return errors.New("argument must name at least one address")
	}
	*v = list
	return nil
}

// String formats the list for CONFIG GET.
func (v BindList) String() string {
	words := make([]string, len(v))
	for i, b := range v {
		words[i] = b.String()
	}
	return strings.Join(words, " ")
}

// Supervised selects the service manager to notify when the node is ready.
type Supervised string

// UnmarshalText accepts Redis's values, except for the obsolete upstart.
func (v *Supervised) UnmarshalText(text []byte) error {
	switch word := Supervised(text); word {
	case "no", "auto", "systemd":
		*v = word
		return nil
	}
	return errors.New("argument(s) must be one of the following: no, auto, systemd")
}
