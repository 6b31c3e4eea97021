package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/hlc"
)

const (
	// keyConfirmed is where the confirmed time is kept in Meta.
	keyConfirmed = "node/confirmed"
	// confirmedEvery is how often it is kept, and peers are asked for the time.
	confirmedEvery = time.Minute
	// floorsAfter is how long after its start a node proposes no retention floors: after a
	// power cut all clocks may be wrong alike, until a time server has set them.
	floorsAfter = 5 * time.Minute
)

// confirming keeps the confirmed time of this node's clock.
type confirming struct {
	n     *Node
	state hlc.Confirmed
	at    time.Time // of state
	kept  time.Time // when it was kept
}

func newConfirming(n *Node) (*confirming, error) {
	c := &confirming{n: n, at: time.Now()}
	text, ok, err := n.engine.Meta().Get(keyConfirmed)
	if err == nil && ok {
		err = json.Unmarshal(text, &c.state)
	}
	if err != nil {
		return nil, fmt.Errorf("node: read the confirmed time: %w", err)
	}
	n.clock.Confirm(c.state)
	return c, nil
}

// step is a job.
func (c *confirming) step(ctx context.Context) (idle bool, err error) {
	due := time.Since(c.kept) >= confirmedEvery
	if due {
		c.n.measureOffsets(ctx)
	}
	now := time.Now()
	c.state = c.state.Next(c.n.wall.Now(), now.Sub(c.at), c.n.offsets())
	c.at = now
	c.n.clock.Confirm(c.state)
	if !due {
		return true, nil
	}
	text, err := json.Marshal(c.state)
	if err == nil {
		err = c.n.engine.Meta().Set(keyConfirmed, text)
	}
	if err != nil {
		return true, fmt.Errorf("node: store the confirmed time: %w", err)
	}
	c.kept = now
	return true, nil
}

// advanceFloors proposes retention floors whose time has come; it is a job.
func (n *Node) advanceFloors(ctx context.Context) (idle bool, err error) {
	passed := n.clock.Confirmed()
	if passed == 0 || time.Since(n.started) < floorsAfter {
		return true, nil
	}
	err = n.catalog.AdvanceFloors(ctx, passed.Time())
	early := (*document.ClockError)(nil)
	is := errors.As(err, &early)
	if n.early.Swap(is) != is && is {
		n.log.Warn("retention waits", "error", early)
	}
	if is {
		err = nil // it is tried again
	}
	return true, err
}
