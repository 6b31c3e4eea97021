package client

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// Cutoff says that a read asks for times whose events retention has deleted: by the table's period,
// by its size limit, or by a rule for a prefix.
type Cutoff struct {
	// Time is the latest cutoff that concerns the read. Retention has deleted nothing after it.
	Time time.Time
	// Warning names each cutoff and its cause, for people.
	Warning string
}

type cutoffHandlerKey struct{}

// WithCutoffHandler returns a context whose reads, queries and tails call handle for each response
// that reports a Cutoff. The call comes before the response's events, on the goroutine that reads.
//
// The handler takes the place of QueryOptions.Warning for this one warning.
func WithCutoffHandler(ctx context.Context, handle func(Cutoff)) context.Context {
	return context.WithValue(ctx, cutoffHandlerKey{}, handle)
}

func cutoffHandler(ctx context.Context) func(Cutoff) {
	handle, _ := ctx.Value(cutoffHandlerKey{}).(func(Cutoff))
	return handle
}

// cutoffOf reads the headers of a response. Headers that a proxy has mangled must not fail the read.
func cutoffOf(h http.Header) (_ Cutoff, found bool) {
	text := h.Get("Dunlin-Cutoff")
	if text == "" {
		return Cutoff{}, false
	}
	at, err := time.Parse(time.RFC3339, text)
	warnings := decodeWarnings(h)
	if err != nil || len(warnings) == 0 {
		return Cutoff{}, false
	}
	return Cutoff{Time: at, Warning: warnings[0]}, true
}

func reportCutoff(ctx context.Context, h http.Header) {
	cutoff, found := cutoffOf(h)
	if !found {
		return
	}
	if handle := cutoffHandler(ctx); handle != nil {
		handle(cutoff)
	}
}

// withoutHandledCutoff removes the warning that reportCutoff has passed to a handler.
func withoutHandledCutoff(ctx context.Context, h http.Header, warnings []string) []string {
	cutoff, found := cutoffOf(h)
	if !found || cutoffHandler(ctx) == nil {
		return warnings
	}
	return slices.DeleteFunc(warnings, func(warning string) bool { return warning == cutoff.Warning })
}
