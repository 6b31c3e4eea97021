package undo

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// pageBytes limits the rows of a page, but for a single larger one. keyBytes limits what repeating
	// their partition keys adds to its write.
	pageBytes = 1 << 20
	keyBytes  = 1 << 20
	// pageTimeout is how long a page may take from its stamp to its last acknowledgement.
	pageTimeout = 12 * time.Second
	// readTimeout is that of each read. A scan that skips many deleted rows ends after half of it.
	readTimeout = 6 * time.Second
	// betweenReads is how many partitions of the tables in between are read at once. A page waits for
	// about betweenRounds of those, which may each cross an ocean.
	betweenReads  = 16
	betweenRounds = 16
)

// readAll asks every replica: a row or a tombstone that only one has must count, because the
// offline table is not read again.
var readAll = coordinator.ReadOptions{Level: quorum.All, Timeout: readTimeout}

// copyPage copies the page after a cursor, moves the cursor, and adds to the counts.
//
// The write is stamped before anything is read, and only under the lease. So write fences refuse
// it, and its hints, before a tombstone that the reads have missed can be collected (ADR 52).
func (p *Policy) copyPage(ctx context.Context, at *cursor, done *client.Merged) (more bool, err error) {
	w, err := p.env.Coordinator.NewWrite(ctx, coordinator.WriteOptions{Level: quorum.All, Timeout: pageTimeout, MaxBytes: bulk.MutationMax})
	if err != nil {
		return false, err
	}
	defer w.Release()
	w.Strict() // rows in hints are not there yet
	l, err := lineageAt(w.View(), *at)
	if err != nil {
		return false, err
	}
	if !w.Born().Time().Before(l.LeasedUntil()) {
		return false, errors.New("the lease of the merge has ended by this node's clock")
	}
	scan := &coordinator.ScanRequest{
		Table: l.Source(), First: token.Min, Last: token.Max, After: at.After, MaxBytes: pageBytes, Options: readAll,
		SkipRepair: true, // all replicas are merged, and anti-entropy repairs offline tables
	}
	if between := len(l.Between()); between > 0 {
		scan.MaxRows = betweenReads * max(betweenRounds/between, 1)
	}
	page, err := p.env.Coordinator.Scan(ctx, scan)
	if err != nil {
		return false, err
	}
	trim(page, keyBytes)
	for _, t := range l.Between() {
		if err := p.applyDeletes(ctx, t, page.Partitions, w.TTLStart(t).Seconds()); err != nil {
			return false, err
		}
	}
	c := copier{write: w, lineage: l}
	for i := range page.Partitions {
		if err := c.addPartition(&page.Partitions[i]); err != nil {
			return false, err
		}
	}
	result, err := p.env.Coordinator.Commit(ctx, w)
	if err != nil {
		return false, err
	}
	if err := result.Err(); err != nil {
		return false, err
	}
	done.Rows += c.rows
	done.PastRetention += c.pastRetention
	at.After = page.End
	return page.More, nil
}

// trim ends a page before the copies of its partition keys, one for each row, exceed a size.
func trim(page *coordinator.ScanResult, size int) {
	for i := range page.Partitions {
		p := &page.Partitions[i]
		fit := max(size/max(len(p.Key), 1), 1)
		if len(p.Rows) > fit {
			p.Rows = p.Rows[:fit]
			page.Partitions = page.Partitions[:i+1]
			page.More = true
			page.End = coordinator.Position{Partition: p.Key, Suffix: p.Rows[fit-1].Suffix}
			return
		}
		size -= len(p.Rows) * len(p.Key)
	}
}

// applyDeletes removes from some partitions what was deleted in a table that had the name after them.
// Copying that table's tombstones could hide rows that clients see now.
func (p *Policy) applyDeletes(ctx context.Context, t *schema.TableView, partitions []coordinator.Partition, now int64) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(betweenReads)
	for i := range partitions {
		old := &partitions[i]
		group.Go(func() error {
			return p.env.Panics.Do(panics.Admin, func() error {
				head, rows, err := p.env.Coordinator.ReadStored(ctx, t, old.Key, spansOf(old.Rows), readAll)
				if err == nil {
					hide(old, &head, rows, now)
				}
				return err
			})
		})
	}
	return group.Wait()
}

func spansOf(rows []coordinator.Row) []record.Span {
	spans := make([]record.Span, len(rows))
	for i, r := range rows {
		spans[i] = record.Span{Start: r.Suffix, End: append(slices.Clip(r.Suffix), 0)}
	}
	return spans
}

// hide removes from a partition what the tombstones and expired cells of a later one shadow at a Unix second.
func hide(old *coordinator.Partition, head *record.Head, later []coordinator.Row, now int64) {
	hideRow(&old.Static, head.Static, head.StaticShadow(), now)
	for i := range old.Rows {
		r := &old.Rows[i]
		var stored record.Row
		at, found := slices.BinarySearchFunc(later, r.Suffix, func(r coordinator.Row, suffix []byte) int { return bytes.Compare(r.Suffix, suffix) })
		if found {
			stored = later[at].Row
		}
		hideRow(&r.Row, stored, head.ShadowAt(r.Suffix), now)
	}
}

func hideRow(old *record.Row, later record.Row, shadow, now int64) {
	deletes := record.Row{Deletion: later.Deletion}
	if live := later.Liveness; live.TTL > 0 && live.Expiry <= now {
		deletes.Liveness = live
	}
	for _, c := range later.Cells {
		if c.Tombstone || c.Hashed || c.TTL > 0 && c.Expiry <= now {
			deletes.Cells = append(deletes.Cells, c)
		}
	}
	record.MergeRow(old, &deletes)
	old.Visible(shadow, now)
}

// copier adds the rows of a lineage's source to a write for its target.
type copier struct {
	write   *coordinator.Write
	lineage schema.Lineage

	rows, pastRetention int64
	key, value          []byte
}

func (c *copier) addPartition(p *coordinator.Partition) error {
	target, tok := c.lineage.Target(), token.Of(p.Key)
	if c.strip(&p.Static) {
		head := record.Head{Static: p.Static}
		if _, err := c.write.Add(target, tok, target.Shape.AppendHeadKey(nil, tok, p.Key), head.Append(nil)); err != nil {
			return err
		}
		if len(p.Rows) == 0 {
			c.rows++
		}
	}
	for i := range p.Rows {
		if err := c.addRow(tok, p.Key, &p.Rows[i]); err != nil {
			return err
		}
	}
	return nil
}

// strip removes the cells of columns that were dropped, and reports whether anything is left.
func (c *copier) strip(row *record.Row) bool {
	c.lineage.Source().Dropped.Strip(row)
	c.lineage.Target().Dropped.Strip(row)
	return !row.IsZero()
}

func (c *copier) addRow(tok token.Token, partition []byte, r *coordinator.Row) (err error) {
	target := c.lineage.Target()
	if !c.strip(&r.Row) {
		return nil
	}
	if cutoff := c.lineage.Cutoff(); cutoff > 0 {
		window, err := target.Shape.WindowOf(r.Suffix)
		if err != nil {
			return err
		}
		if window < cutoff {
			c.pastRetention++
			return nil
		}
	}
	if c.key, err = target.Shape.AppendRowKey(c.key[:0], tok, partition, r.Suffix); err != nil {
		return err
	}
	c.rows++
	c.value = r.Row.Append(c.value[:0])
	// New ingest times would send running consumers the whole history again: their cursors go back
	// instead (schema.Return).
	_, err = c.write.AddIngested(target, tok, c.key, c.value)
	return err
}
