// Package export writes a table of a backup as NDJSON, without a cluster.
//
// A line is a row as INSERT JSON takes it, or an event as "dunlin event load" takes it. Lines are in
// no particular order. What has expired is left out, as a read would.
package export

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// Options say what to export.
type Options struct {
	Table  string    // with its keyspace
	Prefix string    // of the names of streams; empty: all
	Now    time.Time // by which cells have expired
	// Progress is called after each chunk. It may be nil.
	Progress func(backup.Progress)

	staticBytes int64 // replaces defaultStaticBytes in tests
}

// Counts say what was exported.
type Counts struct {
	Lines    int64
	Expired  int64 // rows that were left out
	Expiring int64 // lines with a TTL, which they do not show; events and values show theirs
	Inexact  int64 // lines with a value that INSERT JSON refuses or changes
	Long     int64 // rows that are too long for one INSERT JSON, at the default limits.cql_row_bytes
}

// statementBytes is the default of limits.cql_row_bytes.
const statementBytes = 16 << 20

// exporter writes one table.
type exporter struct {
	repo     *backup.Repository
	manifest *backup.Manifest
	table    *backup.Table
	options  Options

	converter *rowchunk.Converter
	format    formatter
	out       *bufio.Writer
	counts    Counts
	progress  backup.Progress
}

// Table writes a table. After an error the output is incomplete, but ends with a whole line.
func Table(ctx context.Context, repo *backup.Repository, m *backup.Manifest, out io.Writer, o Options) (Counts, error) {
	t := m.Table(o.Table)
	switch {
	case t == nil:
		return Counts{}, fmt.Errorf("the backup %s has no table %s", m.ID, o.Table)
	case o.Prefix != "" && !hasEvents(t.Definition):
		return Counts{}, fmt.Errorf("--prefix selects streams, and %s has no events", o.Table)
	}
	if err := repo.CheckFiles(ctx, m, []*backup.Table{t}); err != nil {
		return Counts{}, err
	}
	e := &exporter{
		repo: repo, manifest: m, table: t, options: o,
		converter: rowchunk.NewConverter(t.Definition), format: formatOf(t.Definition), out: bufio.NewWriterSize(out, 256<<10),
		progress: backup.Progress{Step: t.Name(), Total: t.Bytes},
	}
	write := e.writeRows
	if hasStatic(t.Definition) {
		write = e.writeJoined
	}
	if err := write(ctx); err != nil {
		_ = e.out.Flush() // err says more
		return e.counts, fmt.Errorf("the output is incomplete: %w", err)
	}
	return e.counts, e.out.Flush()
}

func (e *exporter) chunks(ctx context.Context) iter.Seq2[backup.Chunk, error] {
	return e.repo.Chunks(ctx, e.manifest, e.table)
}

// writeRows writes a table without static columns.
func (e *exporter) writeRows(ctx context.Context) error {
	prefix := []byte(e.options.Prefix)
	return e.repo.ReadRecords(ctx, e.chunks(ctx), backup.Visitor{Chunk: e.advance, Record: func(r *rowchunk.Record) error {
		if len(r.Partition) > 0 && !bytes.HasPrefix(r.Partition[0], prefix) {
			return nil
		}
		row, err := e.visible(r)
		if row == nil || r.Static { // the static columns were dropped
			return err
		}
		return e.write(line{partition: r.Partition, clustering: r.Clustering, row: &row.Row, static: &record.Row{}})
	}})
}

// visible converts a record; nil: nothing is left of it.
func (e *exporter) visible(r *rowchunk.Record) (*rowchunk.Row, error) {
	row, err := e.converter.ToRow(r, e.options.Now.Unix())
	if err == nil && row == nil && expires(r) {
		e.counts.Expired++
	}
	return row, err
}

func expires(r *rowchunk.Record) bool {
	return r.Marker.TTL > 0 || slices.ContainsFunc(r.Cells, func(c rowchunk.Cell) bool { return c.TTL > 0 })
}

func (e *exporter) write(l line) error {
	text, err := e.format(e.out.AvailableBuffer(), &l)
	if err != nil {
		return err
	}
	e.counts.Lines++
	if l.inexact {
		e.counts.Inexact++
	}
	if len(text) > statementBytes && !hasEvents(e.table.Definition) {
		e.counts.Long++
	}
	if (hasTTL(l.row) || hasTTL(l.static)) && !hasEvents(e.table.Definition) && !e.table.Definition.HasContentTypes() {
		e.counts.Expiring++
	}
	_, err = e.out.Write(text)
	return err
}

func hasTTL(r *record.Row) bool {
	return r.Liveness.TTL > 0 || slices.ContainsFunc(r.Cells, func(c record.Cell) bool { return c.TTL > 0 })
}

func (e *exporter) advance(c backup.Chunk) {
	e.progress.Done += c.Length
	e.progress.Bytes += c.Length
	e.progress.Rows = e.counts.Lines
	if e.options.Progress != nil {
		e.options.Progress(e.progress)
	}
}
