package serve

import (
	"bytes"
	"context"
	_ "embed" // the sample's events
	"errors"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// sampleEvents are a morning in a small harbour.
//
//go:embed sample/events.ndjson
var sampleEvents []byte

// writeSample loads the sample at quorum, idempotently, and reads a stream of it
// back from all replicas.
func writeSample(ctx context.Context, out io.Writer, urls []string) error {
	c, err := cli.ClientOf(urls)
	if err != nil {
		return err
	}
	source, err := eventfile.New(bytes.NewReader(sampleEvents), eventfile.Options{Format: eventfile.NDJSON, Key: "line"})
	if err != nil {
		return err
	}
	result, err := c.Load(ctx, source.Next, client.LoadOptions{Level: "quorum", Repeatable: true})
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Denied() {
		fmt.Fprintln(out, "\nThis cluster requires authentication, so no sample events are stored.")
		return nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\n%d sample events stored at w=quorum. The stream harbour/tugs, read at r=all:\n", result.Accepted)
	for ev, err := range c.Events(ctx, "harbour/tugs", client.ReadOptions{Level: "all"}) {
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "  %s  %s  %s\n", ev.Time, text.Plain(ev.Type), text.Plain(string(ev.Data)))
	}
	return nil
}
