package topology

import (
	"fmt"
	"strings"
)

// invalidAddress returns why a node's announced address cannot be shown to clients, or "" if it
// can. CLUSTER NODES uses spaces, commas, '@' and newlines as separators, so a name containing them
// could forge fields. Only a single-node cluster may have an empty host, because clients take an
// empty host to mean the one they are connected to.
func (s *State) invalidAddress(n *Node, alone bool) string {
	switch {
	case n.Host == "" && !alone:
		return "no host"
	case len(n.Host) > MaxHost || !onlyNameBytes(n.Host, ".-_:%"):
		return fmt.Sprintf("host %q", n.Host)
	case len(n.Hostname) > MaxHost || !onlyNameBytes(n.Hostname, ".-"):
		return fmt.Sprintf("hostname %q", n.Hostname)
	case len(n.Zone) > MaxZone || !onlyNameBytes(n.Zone, ".-_:/"):
		return fmt.Sprintf("zone %q", n.Zone)
	case n.ClientPort == 0 || n.BusPort == 0:
		return fmt.Sprintf("ports %d and %d", n.ClientPort, n.BusPort)
	}
	return s.invalidClientAddress(n)
}

// onlyNameBytes reports whether name contains only letters, digits and bytes from extra.
func onlyNameBytes(name, extra string) bool {
	for i := 0; i < len(name); i++ {
		c := name[i]
		letter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		if letter || ('0' <= c && c <= '9') {
			continue
		}
		if strings.IndexByte(extra, c) < 0 {
			return false
		}
	}
	return true
}
