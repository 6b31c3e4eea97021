package antientropy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

// layerAttempts is how often a layer may fail without progress before the head start is given up.
const layerAttempts = 5

// copyLayers copies several layers at once, since checking packs keeps a core busy. The smallest go
// first: their sources would merge them soonest.
func (h *headStart) copyLayers(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(max(1, min(runtime.GOMAXPROCS(0), h.a.cfg.Sessions/2)))
	for k, layer := range slices.Backward(h.layers()) {
		if !layer.Done {
			c := &layerCopy{h: h, number: k, from: layer.From}
			all.Go(func() error { return c.run(ctx) })
		}
	}
	return all.Wait()
}

// layerCopy copies one layer into one run, or after a failure into another.
type layerCopy struct {
	h      *headStart
	number int
	from   []byte // the key before which all is installed, or left out
	open   amount // of the open piece
	packs  int    // in the open piece
	warned bool   // of a malformed pack
}

func (c *layerCopy) run(ctx context.Context) error {
	a := c.h.a
	for failures := 0; ; {
		for !a.env.Engine.Sealed.CanReceive() {
			if err := conc.Sleep(ctx, a.cfg.BackoffMin); err != nil {
				return err
			}
		}
		before := c.from
		err := c.attempt(ctx)
		if err == nil {
			return c.h.update(func() { c.h.plan.Layers[c.number] = packLayer{Done: true} })
		}
		// Rows would fit on a full disk even less.
		if failures++; !bytes.Equal(before, c.from) || errors.As(err, new(*storage.DiskFullError)) {
			failures = 0
		}
		if failures == layerAttempts || conc.Sleep(ctx, a.cfg.BackoffMin) != nil {
			return err
		}
	}
}

// attempt merges the packs of the layer's sources into a new run, in key order.
func (c *layerCopy) attempt(ctx context.Context) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	run, err := c.h.a.env.ReceivePacks(c.h.view)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, run.Close()) }()
	var fetching sync.WaitGroup
	defer fetching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var streams []*packStream
	for _, source := range c.h.plan.Sources {
		if c.number < len(source.Runs) {
			s := &packStream{source: source, pages: make(chan [][]byte)}
			m := message.PacksRequest{Change: c.h.change, Ranges: source.Ranges, Run: source.Runs[c.number], From: c.from}
			streams = append(streams, s)
			fetching.Go(func() { c.h.fetch(ctx, s, m) })
		}
	}
	c.open, c.packs = amount{}, 0
	for {
		streams = slices.DeleteFunc(streams, func(s *packStream) bool { return !s.load() })
		if err := ctx.Err(); err != nil {
			return err
		}
		if len(streams) == 0 {
			return c.install(ctx, run)
		}
		next := slices.MinFunc(streams, func(x, y *packStream) int { return bytes.Compare(x.first, y.first) })
		if err := c.add(ctx, run, next); err != nil {
			return err
		}
	}
}

// add takes the next pack of a stream. A malformed pack is left out, and its rows come by a session.
func (c *layerCopy) add(ctx context.Context, run Reception, s *packStream) error {
	a := c.h.a
	pack, first := s.take()
	// The view is the latest: the source may know of tables that were created during the head start.
	if leaf, ok := record.LeafOf(first); ok && !wantsLeaf(a.env.Replica.View(), s.source.Ranges, leaf) {
		return nil
	}
	rows, err := run.Add(ctx, pack)
	if errors.Is(err, storage.ErrBadPack) {
		a.metrics.packsRefused.Inc()
		if !c.warned {
			c.warned = true
			a.env.Logger.Warn("anti-entropy: refused a pack; its rows are streamed one by one", "peer", s.source.Peer, "error", err)
		}
		return nil
	}
	if err != nil || rows == 0 {
		return err
	}
	c.open.add(amount{uint64(rows), uint64(len(pack))})
	c.packs++
	if run.Full() {
		return c.install(ctx, run)
	}
	return nil
}

// install ends the open piece. Progress is stored first. A crash in between then leaves the piece's
// rows to the sessions, whereas duplicates would make sums differ until a merge.
func (c *layerCopy) install(ctx context.Context, run Reception) error {
	last := bytes.Clone(run.Pending())
	if last == nil {
		return nil
	}
	leaf, _ := record.LeafOf(last)
	_, beyond := leaf.Bounds()
	if err := c.h.update(func() { c.h.plan.Layers[c.number].From = beyond }); err != nil {
		return err
	}
	if err := run.Install(ctx); err != nil {
		return err
	}
	a := c.h.a
	a.metrics.packsReceived.Add(float64(c.packs))
	a.metrics.packBytesReceived.Add(float64(c.open.bytes))
	a.metrics.packRowsReceived.Add(float64(c.open.rows))
	a.Incoming.notePacks(c.h.change.Number, c.open)
	c.from, c.open, c.packs = append(last, 0), amount{}, 0
	return nil
}

// packStream is the packs of one source's run, in order.
type packStream struct {
	source *packSource
	pages  chan [][]byte // closed after the last
	packs  [][]byte      // that are left of a page
	first  []byte        // the first key of packs[0]; nil if that is malformed
	loaded bool          // first is set
}

// load waits for the next pack, and reports whether there is one.
func (s *packStream) load() bool {
	for len(s.packs) == 0 {
		page, ok := <-s.pages
		if !ok {
			return false
		}
		s.packs = page
	}
	if !s.loaded {
		s.first, _ = storage.FirstKeyOfPack(s.packs[0]) // Reception.Add returns the error
		s.loaded = true
	}
	return true
}

// take returns the pack that was loaded, and its first key.
func (s *packStream) take() (pack, first []byte) {
	pack = s.packs[0]
	s.packs, s.loaded = s.packs[1:], false
	return pack, s.first
}

// fetch fills a stream, one page ahead, until the run ends or its source is given up.
func (h *headStart) fetch(ctx context.Context, s *packStream, m message.PacksRequest) {
	defer close(s.pages)
	h.streams.Add(1)
	defer h.streams.Add(-1)
	for waits := 0; !s.source.silent.Load(); {
		page, err := h.askForPacks(ctx, s.source, &m)
		if err != nil {
			if ctx.Err() == nil && !s.source.silent.Swap(true) {
				h.a.env.Logger.Warn("anti-entropy: a source sends no more packs; its remaining rows are streamed one by one", "peer", s.source.Peer, "error", err)
			}
			return
		}
		if page.Unfinished {
			_ = conc.Sleep(ctx, conc.Backoff(soon/8, h.a.cfg.BackoffMin, waits)) // the next request ends with ctx
			waits++
			continue
		}
		select {
		case s.pages <- page.Packs:
		case <-ctx.Done():
			return
		}
		if m.From = page.Next; m.From == nil {
			return
		}
	}
}

// askForPacks gets a page, and pays for its bytes. It repeats the request for as long as a restart of
// the source may take. It leaves the size of the next page in the request.
func (h *headStart) askForPacks(ctx context.Context, source *packSource, m *message.PacksRequest) (page message.PacksAnswer, err error) {
	a := h.a
	until := time.Now().Add(patienceCalls * a.cfg.CallTimeout)
	for retries := 0; ctx.Err() == nil; retries++ {
		var body []byte
		began := time.Now()
		if body, err = a.call(ctx, source.Peer, message.Packs, m.Encode()); err == nil {
			page, err = message.DecodePacksAnswer(body, m.From)
		}
		if err == nil {
			m.Bytes = h.nextPageBytes(source.Peer, min(m.Bytes, len(body)), time.Since(began))
			return page, a.throttle.spend(ctx, true, moveCost*len(body))
		}
		m.Bytes = 0
		if time.Now().After(until) || source.silent.Load() {
			return page, err
		}
		_ = conc.Sleep(ctx, conc.Backoff(soon, a.cfg.BackoffMin, retries))
	}
	return page, ctx.Err()
}

// takeUnsealed completes the leaves that have got their sealed rows as packs: it pulls the rows that the
// source has not sealed. Comparing the leaves in its place would read all their rows on both sides.
// A leaf that clients are writing will be read anyway.
func (s *session) takeUnsealed(ctx context.Context, leaves []difference) error {
	if !s.a.packsCameFrom(shared{s.subject.Placement, s.subject.ID}, s.peer) {
		return nil
	}
	var parts []message.Part
	for _, d := range leaves {
		if d.Space == record.SpaceWindows && d.here && d.there && !d.written {
			parts = append(parts, message.Part{Leaf: d.Leaf})
		}
	}
	if len(parts) == 0 {
		return nil
	}
	s.subject.Since = uint64(storage.Unsealed)
	defer func() { s.subject.Since = 0 }()
	return s.each(ctx, parts, s.take)
}
