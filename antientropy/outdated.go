package antientropy

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// withoutKnown drops the pulled rows that would change nothing here. Those that differ from what is stored
// go to Env.Outdated, unless they are from before the range was last verified with the peer: this node has
// had those, and the peer has only missed their successors.
func (a *AntiEntropy) withoutKnown(ctx context.Context, v *schema.View, from ring.NodeID, about *message.Subject, rows []byte) ([]byte, error) {
	var verifiedAt int64
	if began, ok := a.ledger.Verified(v, about.Placement, about.ID, from); ok {
		verifiedAt = a.env.Clock.Accepting().Time().Add(-time.Since(began)).UnixMicro()
	}
	var outdated []byte
	news, err := a.reader.withoutKnown(rows, func(key, fragment []byte) {
		if record.NewestIn(fragment) > verifiedAt {
			outdated = record.AppendEntry(outdated, key, fragment)
		}
	})
	if len(outdated) > 0 && a.env.Outdated != nil {
		a.env.Outdated(ctx, v, outdated)
	}
	return news, err
}
