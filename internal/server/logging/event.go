package logging

import (
	"context"
	"log/slog"

	"github.com/ember-cluster/ember/core"
)

// LogEvent writes one of the node's log events to log.
func LogEvent(log *slog.Logger, event *core.LogEvent) {
	details := event.All()
	attributes := make([]slog.Attr, len(details))
	for i, detail := range details {
		attributes[i] = slog.String(detail.Name, detail.Value)
	}
	log.LogAttrs(context.Background(), levelOf(event.Event.Level().String()), event.Event.String(), attributes...)
}
