package catalog

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/dunlindb/dunlin/internal/cluster/document"
)

// renewKey gives a document another gossip key if somebody who is gone knows the present one.
func renewKey(entropy io.Reader, cur, next *document.Document) (err error) {
	if cur.Rekeys(next) && slices.Equal(cur.GossipKey, next.GossipKey) {
		next.GossipKey, err = newGossipKey(entropy)
	}
	return err
}

func newGossipKey(entropy io.Reader) ([]byte, error) {
	key := make([]byte, document.GossipKeyBytes)
	if _, err := io.ReadFull(entropy, key); err != nil {
		return nil, fmt.Errorf("catalog: generate a gossip key: %w", err)
	}
	return key, nil
}

// runKeys has the gossip key changed once more after a node was taken out: that one had a vote
// on it, and so was told the key which came with it.
func (c *Catalog) runKeys(ctx context.Context) {
	for c.local.await(ctx, (*document.Document).TookOut) {
		// All members want that. Most find it done if they wait for a while.
		if !c.jitter.pause(ctx, &backoff{retries: manyRetries}) {
			return
		}
		err := c.Proposer.proposeUndated(ctx, func(d document.Document) (document.Document, error) {
			if !d.TookOut() {
				return d, document.ErrUnchanged
			}
			return d, nil // each change brings a new key now
		})
		if err != nil && ctx.Err() == nil {
			c.log.Warn("the gossip key is known to a removed node, and could not be rotated yet", "error", err)
		}
	}
}
