package erase

import (
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// previewEventsMax is how many events of a stream a preview counts.
const previewEventsMax = 10_000

// streamPreview is the result of a dry run for one name. Only Stream is known if the stream cannot be read.
type streamPreview struct {
	Stream  string `json:"stream"`
	DryRun  bool   `json:"dry_run"`
	Visible *bool  `json:"visible,omitempty"`
	Events  int    `json:"events,omitempty"`
	AtLeast bool   `json:"at_least,omitempty"` // the count has stopped early
	Oldest  string `json:"oldest,omitempty"`
	Newest  string `json:"newest,omitempty"`
}

// approveStream shows what a stream has, and returns nil if the command may delete it. It asks
// even if no event is visible, because the tombstone also deletes from the copies for undo.
func (e *eraser) approveStream(ctx context.Context, found erasedStream) error {
	preview := streamPreview{Stream: found.Stream, DryRun: true, Visible: found.Visible}
	switch {
	case found.Visible == nil:
	case *found.Visible:
		e.countEvents(ctx, &preview)
	case e.consent.DryRun: // a real run says this after the delete
		e.suggestPrefix(ctx, found.Stream)
	}
	return e.consent.Approve(e.cmd, consent.Deletion{
		Target:   e.nodes.Target(ctx, e.client),
		Loss:     consent.Linef("%s Its events in the copies for undo are deleted too.", preview.describe()),
		Question: "Erase the whole stream? This cannot be undone.",
		Report:   e.output.ReportAsJSON(e.cmd, preview),
	})
}

// countEvents gives up at an error or after cli.LookTimeout, which leaves a lower bound.
func (e *eraser) countEvents(ctx context.Context, p *streamPreview) {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	level := cli.ReadLevel(e.level)
	for newest := range e.client.Events(ctx, p.Stream, client.ReadOptions{Limit: 1, Desc: true, Level: level}) {
		p.Newest = newest.Time
	}
	for event, err := range e.client.Events(ctx, p.Stream, client.ReadOptions{Limit: previewEventsMax + 1, Level: level}) {
		if err != nil || p.Events == previewEventsMax {
			p.AtLeast = true
			return
		}
		if p.Events == 0 {
			p.Oldest = event.Time
		}
		p.Events++
	}
}

func (p *streamPreview) describe() string {
	switch {
	case p.Visible != nil && !*p.Visible:
		return fmt.Sprintf("The stream %q has no visible events.", p.Stream)
	case p.Oldest == "" || p.Newest == "":
		return fmt.Sprintf("The events of the stream %q could not be counted.", p.Stream)
	}
	count := text.Count(p.Events, "event", "events")
	if p.AtLeast {
		count = "at least " + count
	}
	return fmt.Sprintf("The stream %q has %s, from %s to %s.", p.Stream, count, p.Oldest, p.Newest)
}
