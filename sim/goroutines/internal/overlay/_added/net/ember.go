package net

import (
	"internal/emberabi"
	"runtime"
)

func emberLookup(request emberabi.Request, name string) ([]string, error) {
	if answer, found := runtime.EmberCall(request, name).(string); found {
		return []string{answer}, nil
	}
	return nil, newDNSError(errNoSuchHost, name, "")
}

func emberLookupIP(host string) ([]IPAddr, error) {
	addresses, err := emberLookup(emberabi.Lookup, host)
	if err != nil {
		return nil, err
	}
	return []IPAddr{{IP: ParseIP(addresses[0])}}, nil
}

// emberInterfaces returns the interface with the given index, or all of them for 0.
func emberInterfaces(index int) []Interface {
	all := []Interface{
		{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagRunning | FlagLoopback},
		{Index: 2, MTU: 1500, Name: "eth0", Flags: FlagUp | FlagRunning | FlagBroadcast | FlagMulticast},
	}
	switch index {
	case 0:
		return all
	case 1, 2:
		return all[index-1 : index]
	}
	return nil
}

// emberAddresses returns the addresses of an interface, or of all interfaces for nil.
func emberAddresses(ifi *Interface) (all []Addr) {
	if ifi == nil || ifi.Index == 1 {
		all = append(all, &IPNet{IP: IPv4(127, 0, 0, 1), Mask: CIDRMask(8, 32)})
	}
	if ifi == nil || ifi.Index == 2 {
		all = append(all, &IPNet{IP: ParseIP(runtime.EmberCall(emberabi.Address, nil).(string)), Mask: CIDRMask(8, 32)})
	}
	if ifi == nil || ifi.Index == 1 {
		all = append(all, &IPNet{IP: IPv6loopback, Mask: CIDRMask(128, 128)})
	}
	return all
}
