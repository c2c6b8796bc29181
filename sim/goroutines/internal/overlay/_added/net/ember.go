package net

import (
	"context"
	"internal/emberabi"
	"runtime"
	"time"
)

func emberLookup(ctx context.Context, name string) ([]string, error) {
	answer, found := runtime.EmberCall(emberabi.Lookup, name).(string)
	if !found {
		return nil, newDNSError(errNoSuchHost, name, "")
	}
	words := getFields(answer)
	if delay, _ := time.ParseDuration(words[0]); delay > 0 {
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return nil, newDNSError(mapErr(ctx.Err()), name, "")
		}
	}
	if len(words) == 1 {
		return nil, newDNSError(errServerTemporarilyMisbehaving, name, "")
	}
	return words[1:], nil
}

func emberLookupIP(ctx context.Context, host string) (all []IPAddr, err error) {
	addresses, err := emberLookup(ctx, host)
	for _, address := range addresses {
		all = append(all, IPAddr{IP: ParseIP(address)})
	}
	return all, err
}

func emberReverse(address string) ([]string, error) {
	if name, found := runtime.EmberCall(emberabi.Reverse, address).(string); found {
		return []string{name}, nil
	}
	return nil, newDNSError(errNoSuchHost, address, "")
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
