package command

import "fmt"

var infoSpec = &Spec{
	Name: "info", Arity: -1, Flags: Loading | Stale, Categories: DangerousCategory,
	Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	Group: "server", Since: "1.0.0", Summary: "Returns information and statistics about the server.", Complexity: "O(1)",
	Arguments: []Argument{{Name: "section", Type: StringArgument, Optional: true, Multiple: true}},
	Run:       info,
}

// infoSection is a section of INFO.
type infoSection struct {
	// name selects the section, and title is its heading.
	name, title string
	// standard is set if the section is shown by default.
	standard bool
}

// infoSections lists all sections in output order.
var infoSections = []infoSection{
	{"server", "Server", true},
	{"clients", "Clients", true},
	{"memory", "Memory", true},
	{"persistence", "Persistence", true},
	{"stats", "Stats", true},
	{"replication", "Replication", true},
	{"cpu", "CPU", true},
	{"modules", "Modules", true},
	{"commandstats", "Commandstats", false},
	{"errorstats", "Errorstats", true},
	{"latencystats", "Latencystats", false},
	{"cluster", "Cluster", true},
	{"keyspace", "Keyspace", true},
}

// sentinelSections are those of the Sentinel port.
var sentinelSections = []infoSection{
	{"server", "Server", true}, {"clients", "Clients", true}, {"stats", "Stats", true}, {"cpu", "CPU", true},
	{"sentinel", "Sentinel", true},
}

// info writes each selected section once, in a fixed order. It ignores unknown names.
func info(c *Context) {
	text := c.encoded
	sections := infoSections
	if c.Session.Sentinel && c.Sentinel != nil {
		sections = sentinelSections
	}
	for _, section := range sections {
		if !section.chosen(c.Args[1:]) {
			continue
		}
		if len(text) > 0 {
			text = append(text, "\r\n"...)
		}
		text = append(append(append(text, "# "...), section.title...), "\r\n"...)
		text = parsedLayouts[section.name].appendLines(text, c.sectionFields(section.name))
	}
	c.writeReport(text)
}

// sectionFields returns the fields of a section. They are valid until the next call.
func (c *Context) sectionFields(section string) []Field {
	c.infoFields = append(c.infoFields[:0], c.ownInfo(section)...)
	c.infoFields = c.Server.AppendInfo(c.infoFields, section)
	return c.infoFields
}

// writeReport replies with plain text that was appended to c.encoded, and keeps its buffer.
func (c *Context) writeReport(text []byte) {
	if c.Reply.Protocol == 3 {
		c.Reply.Verbatim("txt", string(text))
	} else {
		c.Reply.Bulk(text) // the same, without a copy
	}
	c.keepEncoded(text)
}

func (s *infoSection) chosen(names [][]byte) bool {
	if len(names) == 0 {
		return s.standard
	}
	for _, name := range names {
		switch {
		case isWord(name, s.name), isWord(name, "all"), isWord(name, "everything"), s.standard && isWord(name, "default"):
			return true
		}
	}
	return false
}

// ownInfo returns the fields of a section that do not come from Server.Info.
func (c *Context) ownInfo(section string) []Field {
	switch section {
	case "server":
		return []Field{
			{"redis_version", c.version()}, {"redis_git_sha1", "00000000"}, {"redis_git_dirty", "0"},
			{"redis_build_id", "0000000000000000"}, {"redis_mode", c.mode()},
		}
	case "sentinel":
		return c.sentinelFields()
	case "memory":
		return c.memoryFields()
	case "stats":
		return c.Statistics.slowFields()
	case "commandstats":
		return c.Statistics.commandFields()
	case "latencystats":
		return c.Statistics.latencyFields(c.Settings.LatencyPercentiles())
	case "errorstats":
		return c.Statistics.errorFields()
	case "replication":
		role := "master"
		if !c.isPrimary() {
			role = "slave" // INFO still uses the old term, unlike HELLO
		}
		return []Field{{"role", role}}
	case "keyspace":
		if c.standalone() {
			return c.databaseFields()
		}
		if keys := c.Space.Visible(); keys > 0 {
			left := int64(0) // the mean TTL of keys with an expiry, in milliseconds
			if mean, any := c.Space.MeanExpiry(); any {
				left = max(mean-c.Wall, 0)
			}
			return []Field{{"db0", fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", keys, c.Space.Volatile(), left)}}
		}
	}
	return nil
}
