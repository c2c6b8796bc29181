package overlay

// editHTTP reports requests and their results. See _added/net/http/ember.go.
func (s *source) editHTTP() {
	const server = "net/http/server.go"
	s.replaceAll("net/http/roundtrip.go", "return t.roundTrip(req)",
		"call := emberSend(req); resp, err := t.roundTrip(req); emberReturn(call, resp, err); return resp, err")
	s.replace(server, "\nfunc (sh serverHandler) ServeHTTP(", "handler.ServeHTTP(rw, req)",
		"handling := emberHandle(req); defer handling.end(rw); §; handling.returned = true")
	s.replace(server, "\ntype response struct", "\n}", "\nemberBody []byte }")
	s.prepend(server, "(w *response) write(", "w.emberKeep(dataB, dataS)")
	s.replaceAll("net/http/internal/http2/server.go", "func (w *responseWriter) FlushError(",
		"func (w *responseWriter) EmberStatus() int { return w.rws.status }; §")
}
