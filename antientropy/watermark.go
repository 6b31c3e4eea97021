package antientropy

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Watermark is up to when appends come too late here: *replica.Watermark.
type Watermark interface {
	Closed() hlc.Timestamp
	Inherit(ctx context.Context, closed hlc.Timestamp) error
}

// inherit closes here what a peer has closed, before ranges count as verified with it. While
// the layout changes this node may take the peer's place: what readers were promised there, it
// has to keep.
func (a *AntiEntropy) inherit(ctx context.Context, v *schema.View, peer ring.NodeID) error {
	if v.Ring.Change() == nil {
		return nil
	}
	body, err := a.call(ctx, peer, message.Closed, nil)
	if err != nil {
		return err
	}
	if len(body) != 8 {
		return fmt.Errorf("%w: a time of %d bytes", message.ErrMessage, len(body))
	}
	return a.env.Watermark.Inherit(ctx, hlc.Timestamp(binary.BigEndian.Uint64(body)))
}
