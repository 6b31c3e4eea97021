package client

import (
	"context"
	"net/http"
)

const streamRetentionPath = "/v1/stream-retention"

// StreamRetention lists the retention rules of stream prefixes.
func (a *Admin) StreamRetention(ctx context.Context) (StreamRetention, error) {
	return decoded[StreamRetention](a.call(ctx, http.MethodGet, streamRetentionPath, nil))
}

// ChangeStreamRetention sets or drops a rule. Either may delete events permanently: try DryRun first.
func (a *Admin) ChangeStreamRetention(ctx context.Context, change RetentionChange) (RetentionChanged, error) {
	return decoded[RetentionChanged](a.send(ctx, streamRetentionPath, change))
}
