package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// ErrNoWildcard refuses the erasure of a stream or prefix that ends in a star, if it has no events, but
// streams begin with the text before the star. Such an erasure would end as erased, and leave those streams.
// EraseExactStream erases a stream that does have such a name.
var ErrNoWildcard = errors.New("client: nothing was deleted, because a star is no wildcard in an erasure")

func (c *Client) refusePattern(ctx context.Context, name string, isPrefix bool) error {
	meant, starred := strings.CutSuffix(name, "*")
	if !starred {
		return nil
	}
	literal, err := c.firstStream(ctx, name)
	if err != nil || literal == name || (isPrefix && literal != "") {
		return err
	}
	other, err := c.firstStream(ctx, meant)
	if err != nil || other == "" {
		return err
	}
	return fmt.Errorf("%w: to erase streams such as %q, erase the prefix %q", ErrNoWildcard, other, meant)
}

// firstStream returns the first name with a prefix; empty: there is none.
func (c *Client) firstStream(ctx context.Context, prefix string) (string, error) {
	for s, err := range c.Streams(ctx, ListOptions{Prefix: prefix, Limit: 1, Level: "quorum"}) {
		return s.Name, err
	}
	return "", nil
}
