// Package view records a simulated world and writes it as one HTML page for browsing, searching and
// stepping through the run. It is part of Ember's supported API.
//
//	world ──records──► Recorder ──Chunks──► WritePage ──► run.html
//	  │                   ▲                     ▲
//	  └─ processes ───────┘ Subject, Requester  └─ assets: plain HTML, CSS and JavaScript
//
// A [Recorder] observes a world through sim.Config.Observe. It affects neither the run nor its
// hash, and it knows nothing about the protocol. If a process implements [Subject], its state
// appears as bands in its host's lane. If it implements [Requester], its operations appear as bars.
//
// # The page
//
// The page has a lane for each host, over virtual time. It is drawn on a canvas with as much detail
// as the zoom allows, so its cost depends on the size of the window rather than on the number of
// events. The page loads nothing from the network: all data is embedded as columnar JSON, gzipped
// and base64-encoded. Unpacking it needs DecompressionStream, which browsers have supported since
// 2023.
//
// The files in assets are plain scripts that share one scope. They are loaded in the order listed
// in page.go.
package view
