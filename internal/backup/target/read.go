package target

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"math"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// PageBytes limits a page of a scan, but for a single larger row.
	PageBytes = 2 << 20
	// checksumTime is after how long Checksum responds with what it has read so far.
	checksumTime = time.Second
)

// Checksum reads rows of a table back, for about a second.
func (s *Service) Checksum(ctx context.Context, req *protocol.ChecksumRequest) (*protocol.ChecksumResponse, error) {
	t, err := s.table(req.Table)
	if err != nil {
		return nil, err
	}
	sum := newSummer(t, req.Base)
	scan := newScan(t, req.First, req.Last, quorum.EachQuorum)
	scan.After = req.After
	if req.Windows != nil && t.Windowed() {
		scan.Spans = []record.Span{spanOf(*req.Windows, &t.Shape)}
	}
	for start := time.Now(); time.Since(start) < checksumTime; {
		page, err := s.Coordinator.Scan(ctx, scan)
		if err != nil {
			return nil, err
		}
		for row := range rowsOf(page, scan.After) {
			if err := sum.add(row); err != nil {
				return nil, err
			}
		}
		if !page.More {
			return sum.response(s.Now(), nil), nil
		}
		scan.After = page.End
	}
	return sum.response(s.Now(), &scan.After), nil
}

// Probe reads one row back.
func (s *Service) Probe(ctx context.Context, req *protocol.ProbeRequest) (*protocol.ChecksumResponse, error) {
	t, err := s.table(req.Table)
	if err != nil {
		return nil, err
	}
	key := rowchunk.Record{Partition: req.Partition, Clustering: req.Clustering, Static: req.Static, HasMarker: true}
	row, err := rowchunk.NewConverter(t.Table).ToRow(&key, math.MinInt64)
	if err != nil {
		return nil, &RefusedError{err}
	}
	read := &coordinator.ReadRequest{
		Table: t, Partition: row.Partition, MaxRows: 1,
		Start: row.Suffix, End: append(bytes.Clone(row.Suffix), 0),
		Options: coordinator.ReadOptions{Level: quorum.EachQuorum, Timeout: replicaTimeout},
	}
	result, err := s.Coordinator.Read(ctx, read)
	if err != nil {
		return nil, err
	}
	defer result.Release()
	sum := newSummer(t, req.Base)
	switch {
	case req.Static:
		row.Row = result.Static
	case len(result.Rows) > 0:
		row.Row = result.Rows[0].Row
	default:
		return sum.response(s.Now(), nil), nil
	}
	if err := sum.add(row); err != nil {
		return nil, err
	}
	return sum.response(s.Now(), nil), nil
}

// hasRows reports whether a table has a visible row.
func (s *Service) hasRows(ctx context.Context, table uint32) (bool, error) {
	t := s.Catalog.View().Table(table)
	if t == nil {
		return false, errChanged
	}
	scan := newScan(t, token.Min, token.Max, quorum.EachQuorum)
	scan.MaxRows = 1
	for {
		page, err := s.Coordinator.Scan(ctx, scan)
		if errors.Is(err, quorum.ErrRowTooLarge) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		if page.Count > 0 || !page.More {
			return page.Count > 0, nil
		}
		scan.After = page.End
	}
}

func newScan(t *schema.TableView, first, last token.Token, level quorum.Level) *coordinator.ScanRequest {
	return &coordinator.ScanRequest{
		Table: t, First: first, Last: last, MaxBytes: PageBytes,
		Options: coordinator.ReadOptions{Level: level, Timeout: replicaTimeout},
	}
}

// rowsOf yields the rows and static rows of a page that began after a position. Each page of a
// partition repeats its static row, which is yielded only with the first.
func rowsOf(page *coordinator.ScanResult, after coordinator.Position) iter.Seq[*rowchunk.Row] {
	return func(yield func(*rowchunk.Row) bool) {
		var row rowchunk.Row
		for i := range page.Partitions {
			p := &page.Partitions[i]
			repeated := after.Partition != nil && !after.Bare && bytes.Equal(p.Key, after.Partition)
			row = rowchunk.Row{Partition: p.Key, Static: true, Row: p.Static}
			if len(p.Static.Cells) > 0 && !repeated && !yield(&row) {
				return
			}
			for j := range p.Rows {
				row = rowchunk.Row{Partition: p.Key, Suffix: p.Rows[j].Suffix, Row: p.Rows[j].Row}
				if !yield(&row) {
					return
				}
			}
		}
	}
}

// summer adds up rows that were read back. It hashes them as the records that a backup would
// make of them, so a fault in the conversion to rows shows too.
type summer struct {
	table     *schema.TableView
	converter *rowchunk.Converter
	hasher    *protocol.Hasher
	result    protocol.ChecksumResponse
}

func newSummer(t *schema.TableView, base int64) *summer {
	return &summer{table: t, converter: rowchunk.NewConverter(t.Table), hasher: protocol.NewHasher(t.Table, base)}
}

func (s *summer) add(row *rowchunk.Row) error {
	r, err := s.converter.ToRecord(row)
	if err != nil || r == nil {
		return err
	}
	s.hasher.Add(&s.result.Checksum, r)
	if !s.table.Windowed() {
		return nil
	}
	window, err := s.table.Shape.WindowOf(row.Suffix)
	if oldest := s.result.OldestWindow; oldest == nil || window < *oldest {
		s.result.OldestWindow = new(window)
	}
	return err
}

func (s *summer) response(now time.Time, next *coordinator.Position) *protocol.ChecksumResponse {
	s.result.ReadAt = now.Unix()
	s.result.Next = next
	return &s.result
}
