package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/ember-cluster/ember/member"
)

// serveAdmin serves the operator's requests.
func serveAdmin(address string, m *member.Member) error {
	mux := http.NewServeMux()
	handle := func(pattern string, do func(*http.Request) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := do(r); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
	}
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		view := m.View()
		for _, info := range view.Members {
			count := 0
			for _, r := range view.SlotsOf(info.ID) {
				count += r.Last - r.First + 1
			}
			fmt.Fprintf(w, "%s %s %s %d slots %s\n", info.ID, info.Metadata, info.Health, count, info.Zone)
		}
	})
	// This comes before scaling down.
	handle("POST /leave", func(r *http.Request) error { return m.Leave(r.Context()) })
	// This gives up the data of a member that will never return. Its slots start empty.
	handle("POST /abandon/{id}", func(r *http.Request) error {
		id := member.ID(r.PathValue("id"))
		if err := m.Claim(r.Context(), m.View().SlotsOf(id)...); err != nil {
			return err
		}
		return m.Remove(r.Context(), id)
	})
	return (&http.Server{Addr: address, Handler: mux, ReadTimeout: 5 * time.Second}).ListenAndServe()
}
