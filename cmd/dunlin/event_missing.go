package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// explainNoEvents says so if a read of one name has found nothing because there is no such stream,
// and if the name is a prefix of other streams. The read has succeeded, so an error here is ignored:
// a user may be allowed to read a stream, and not to list others.
func explainNoEvents(ctx context.Context, c *client.Client, name string, loud io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	exists := false
	for s, err := range c.Streams(ctx, client.ListOptions{Prefix: name, Limit: 2}) {
		if err != nil {
			return
		}
		if s.Name != name {
			fmt.Fprintf(loud, "No events were found under exactly the name %q. It is a prefix of other streams, such as %q: %s selects them all.\n",
				name, s.Name, shellWord(name+"*"))
			return
		}
		exists = true
	}
	if !exists {
		fmt.Fprintf(loud, "No stream is named %q.\n", name)
	}
}

// warnOfRegexp is for a pattern such as 'shop/.*'. Without the slash, the dot is probably a separator.
func warnOfRegexp(pattern string, loud io.Writer) {
	stem, dotted := strings.CutSuffix(pattern, ".*")
	if dotted && (stem == "" || strings.HasSuffix(stem, "/")) {
		fmt.Fprintf(loud, "Warning: %s is a prefix, not a regular expression, and selects only names that start with %q. Did you mean %s?\n",
			shellWord(pattern), stem+".", shellWord(stem+"*"))
	}
}

// explainEmptyTail is explainNoEvents for a tail, which may well wait for a stream's first event.
func explainEmptyTail(ctx context.Context, c *client.Client, name string, loud io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	for range c.Events(ctx, name, client.ReadOptions{Limit: 1, Level: "one"}) {
		return // an event, or an error
	}
	explainNoEvents(ctx, c, name, loud)
}
