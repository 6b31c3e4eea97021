package events

import (
	"context"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// explainNoEvents says so if a read of one name has found nothing because there is no such stream,
// and if the name is a prefix of other streams. The read has succeeded, so an error here is ignored:
// a user may be allowed to read a stream, and not to list others.
func explainNoEvents(ctx context.Context, c *client.Client, name string, loud io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	exists := false
	for s, err := range c.Streams(ctx, client.ListOptions{Prefix: name, Limit: 2}) {
		if err != nil {
			return
		}
		if s.Name != name {
			fmt.Fprintf(loud, "No events were found under exactly the name %q. It is a prefix of other streams, such as %q: %s selects them all.\n",
				name, s.Name, text.ShellWord(name+"*"))
			return
		}
		exists = true
	}
	if !exists {
		fmt.Fprintf(loud, "No stream is named %q.\n", name)
	}
}

// explainEmptyTail is explainNoEvents for a tail, which may well wait for a stream's first event.
func explainEmptyTail(ctx context.Context, c *client.Client, name string, loud io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	for range c.Events(ctx, name, client.ReadOptions{Limit: 1, Level: "one"}) {
		return // an event, or an error
	}
	explainNoEvents(ctx, c, name, loud)
}
