//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"net"
	"strings"
	"syscall"
	"testing"
)

func init() {
	addProbes(map[string]probe{
		"netlink-lists-the-loopback-interface": {run: func() string {
			name := firstAttribute(syscall.RTM_GETLINK, syscall.AF_UNSPEC, syscall.IFLA_IFNAME)
			address := firstAttribute(syscall.RTM_GETADDR, syscall.AF_INET, syscall.IFA_LOCAL)
			return say(strings.TrimRight(string(name), "\x00"), net.IP(address))
		}},
	})
}

// firstAttribute returns an attribute of the first entry in a list of netlink.
func firstAttribute(list, family int, kind uint16) []byte {
	messages := must(syscall.ParseNetlinkMessage(must(syscall.NetlinkRIB(list, family))))
	for _, attribute := range must(syscall.ParseNetlinkRouteAttr(&messages[0])) {
		if attribute.Attr.Type == kind {
			return attribute.Value
		}
	}
	return nil
}

func TestDefaultRouteHasTheAddressOfTheHost(t *testing.T) {
	once(t, func() {
		source := net.IP(firstAttribute(syscall.RTM_GETROUTE, syscall.AF_UNSPEC, syscall.RTA_PREFSRC))
		if own := must(net.LookupIP("a"))[0]; !source.Equal(own) {
			t.Errorf("the route has the source %v, want %v", source, own)
		}
	})
}
