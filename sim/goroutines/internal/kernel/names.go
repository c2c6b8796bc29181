//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A slow lookup takes up to the time after which a resolver usually asks again.
const shortestSlowLookup, longestSlowLookup = 50 * time.Millisecond, 5 * time.Second

// lookUp answers emberabi.Lookup.
func (p *process) lookUp(name string) (answer string, found bool) {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	addresses := p.addresses(name)
	if len(addresses) == 0 {
		return "", false
	}
	var delay time.Duration
	isInHostsFile := name == "localhost" || strings.EqualFold(name, p.host.Name())
	if !isInHostsFile && p.host.Point(PointSlowDNS) {
		delay = p.Random().Duration(shortestSlowLookup, longestSlowLookup).Round(time.Millisecond)
		p.note(NoteDNS, delay, fmt.Sprintf("the lookup of %s takes %v", name, delay))
	}
	if !isInHostsFile && p.host.Point(PointFailingDNS) {
		addresses, p.hadError = nil, true
		p.note(NoteDNS, 0, fmt.Sprintf("the lookup of %s fails", name))
	}
	return fmt.Sprint(delay, " ", strings.Join(addresses, " ")), true
}

// addresses returns those of a name in lower case, in random order.
func (p *process) addresses(name string) (all []string) {
	for _, h := range p.host.World().Hosts() {
		if strings.EqualFold(h.Name(), name) {
			return []string{h.Address().String()}
		}
		if slices.Contains(p.kernel.options.Aliases[name], h.Name()) {
			all = append(all, h.Address().String())
		}
	}
	if name == "localhost" {
		return []string{"127.0.0.1"}
	}
	if len(all) > 1 {
		p.Random().Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	}
	return all
}
