package view

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Meta describes a run as a whole, for the page's header.
type Meta struct {
	Title string   `json:"title"`
	Lines []string `json:"lines"` // for the summary; "name: text" makes a row of a table
	// Story is the run as text, which the summary shows as it is.
	Story string `json:"story,omitempty"`
	// Sequence, if not empty, has the run's calls and messages in order. The page opens on their diagram.
	Sequence []Step `json:"sequence,omitempty"`
	// Verdict is the run's verdict, and Detail is what a check found. Both are empty while the run
	// is in progress.
	Verdict string `json:"verdict"`
	Detail  string `json:"detail"`
	// Failure locates the failure, if there was one.
	Failure *Failure `json:"failure,omitempty"`
	// Space is the resource that the hosts divide among themselves, if any. See [Facts.Share].
	Space Space `json:"space"`
	// Unexplained holds the IDs of the operations that show a violation. The page opens at them.
	Unexplained []int `json:"unexplained,omitempty"`
	// Explanation, if not empty, is a complete HTML page that illustrates the violation.
	Explanation string `json:"explanation,omitempty"`
	// Milestones are those that are known only once the run has ended.
	Milestones []Milestone `json:"milestones,omitempty"`
	// Labels has a word for the lanes of some hosts, such as their zone, by the host's name.
	Labels map[string]string `json:"labels,omitempty"`
	// Live is set if the page receives its data from a run in progress.
	Live bool `json:"live,omitempty"`
}

// NewMeta returns the Meta for a world that has ended, without a title. It returns an error if the
// page of the world's evidence cannot be written.
func NewMeta(world *sim.World) (Meta, error) {
	f, evidence := world.Failure(), world.Evidence()
	if f == nil {
		return Meta{Verdict: string(sim.OK)}, nil
	}
	meta := Meta{
		Verdict: string(f.Verdict), Detail: f.Error(), Unexplained: evidence.Operations,
		Failure: &Failure{Time: f.Time, Event: f.Event, Host: f.Host, Text: f.Error()},
	}
	if f.Stack != "" {
		meta.Detail += "\n\n" + f.Stack
	}
	if evidence.Page == nil {
		return meta, nil
	}
	var page strings.Builder
	err := evidence.Page(&page)
	meta.Explanation = page.String()
	return meta, err
}

// Failure describes when and where a run failed.
type Failure struct {
	Time  time.Duration `json:"time"`
	Event uint64        `json:"event"`
	Host  string        `json:"host,omitempty"`
	Text  string        `json:"text"`
	// Cause is what the page shows for a failure that a check has found only later, or nil.
	Cause *Cause `json:"cause,omitempty"`
}

// A Cause is the part of a run that a failure is about.
type Cause struct {
	// Start and End are virtual times.
	Start time.Duration `json:"time"`
	End   time.Duration `json:"end"`
	// Operation is the ID of the operation that lasts so long, or nil.
	Operation *int `json:"operation,omitempty"`
}

// Space is a resource that hosts divide among themselves, such as hash slots.
type Space struct {
	Name string `json:"name"`
	Size int    `json:"size"`
}

//go:embed assets
var assets embed.FS

// scripts lists the page's scripts in load order. At load time, each may use what the earlier ones
// define.
var scripts = []string{
	"run.js", "units.js", "palette.js", "viewport.js", "search.js", "rows.js", "paint_lanes.js", "paint_shares.js",
	"paint_operations.js", "paint_messages.js", "pointer.js", "timeline.js", "overview.js", "log.js", "inspector.js", "summary.js", "cursor.js",
	"keys.js", "sequence.js", "app.js",
}

// liveScripts are the additional scripts of a live page.
var liveScripts = []string{"live_controls.js", "live_map.js", "live.js"}

// WritePage writes a self-contained HTML page for a run, given its chunks in order.
func WritePage(out io.Writer, meta Meta, chunks ...Chunk) error {
	data, err := pack(content{meta, actionNames(), chunks})
	if err != nil {
		return err
	}
	return writePage(out, meta, data, scripts)
}

// WriteLivePage writes a page that starts empty and receives chunks from a run in progress.
// assets/live.js describes the protocol.
func WriteLivePage(out io.Writer, meta Meta) error {
	meta.Live = true
	data, err := pack(content{meta, actionNames(), []Chunk{}})
	if err != nil {
		return err
	}
	return writePage(out, meta, data, append(append([]string{}, scripts...), liveScripts...))
}

// content is the data embedded in a page.
type content struct {
	Meta    Meta     `json:"meta"`
	Actions []string `json:"actions"` // indexed by sim.Action
	Chunks  []Chunk  `json:"chunks"`
}

// actionNames returns the name of each sim.Action.
func actionNames() []string {
	var names []string
	for action := sim.Action(0); action.String() != "unknown"; action++ {
		names = append(names, action.String())
	}
	return names
}

// pack encodes value as JSON, gzips it and encodes it in base64.
func pack(value content) (string, error) {
	var packed bytes.Buffer
	text := base64.NewEncoder(base64.URLEncoding, &packed)
	compressed, err := gzip.NewWriterLevel(text, gzip.BestSpeed)
	if err != nil {
		return "", err
	}
	if err := json.NewEncoder(compressed).Encode(value); err != nil {
		return "", fmt.Errorf("view: %w", err)
	}
	if err := compressed.Close(); err != nil {
		return "", err
	}
	if err := text.Close(); err != nil {
		return "", err
	}
	return packed.String(), nil
}

// script is one script of the page. Its text ends with a sourceURL for the browser's debugger.
type script struct {
	Text template.JS
}

func writePage(out io.Writer, meta Meta, data string, names []string) error {
	page, err := template.ParseFS(assets, "assets/page.html")
	if err != nil {
		return fmt.Errorf("view: %w", err)
	}
	style, err := assets.ReadFile("assets/page.css")
	if err != nil {
		return fmt.Errorf("view: %w", err)
	}
	var all []script
	for _, name := range names {
		text, err := assets.ReadFile("assets/" + name)
		if err != nil {
			return fmt.Errorf("view: %w", err)
		}
		all = append(all, script{template.JS(strings.TrimSpace(string(text)) + "\n//# sourceURL=" + name + "\n")})
	}
	return page.Execute(out, map[string]any{
		"Title": meta.Title, "Style": template.CSS(style), "Data": template.JS(data), "Scripts": all, "Live": meta.Live,
	})
}
