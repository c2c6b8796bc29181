package logging

import (
	"context"
	"log/slog"

	"github.com/ember-cluster/ember/core"
)

// LogEvent writes what the node has to tell as a line of the log.
func LogEvent(log *slog.Logger, news *core.News) {
	details := news.All()
	attributes := make([]slog.Attr, len(details))
	for i, detail := range details {
		attributes[i] = slog.String(detail.Name, detail.Value)
	}
	log.LogAttrs(context.Background(), levelOf(news.Event.Level().String()), news.Event.String(), attributes...)
}
