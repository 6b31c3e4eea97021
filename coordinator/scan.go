package coordinator

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// ScanRequest asks for rows of many partitions, in the order of their tokens.
type ScanRequest struct {
	Table       *schema.TableView
	First, Last token.Token // inclusive
	After       Position
	// Spans are the parts of each partition that are wanted, sorted and disjoint; nil: all.
	Spans []record.Span
	// Columns are those whose cells are wanted; nil: all. A row comes also if it has none of them.
	Columns []uint16
	// Filter is what a row has to meet, all of it.
	Filter []schema.Condition
	// PerPartition bounds the rows of each partition in this page; 0: nothing does.
	PerPartition int
	// Count asks for the number of rows in their place. Then only time ends a page.
	Count bool
	// MaxRows and MaxBytes bound the page; 0 is Config.PageRows and PageBytes, which also are
	// the most.
	MaxRows, MaxBytes int
	Options           ReadOptions // there are no receipts
	// SkipRepair leaves stale replicas as they are, so that the scan writes nothing and waits for no disk.
	SkipRepair bool
	// SkipWindows are windows whose rows are left out, in ascending order; 0 stands for the rows of a
	// table without windows. Static rows still come. It excludes a Filter.
	SkipWindows []uint32
	// Encoded asks for Partition.Encoded in place of Partition.Rows, which allocates far less.
	Encoded bool
}

// Position is where a scan goes on. Any node takes it.
type Position struct {
	Partition []byte // nil: at the beginning
	Suffix    []byte // after this row; nil: after all of the partition
	// Bare: no row of the partition has come up to Suffix, so its static row may yet come alone.
	Bare bool
}

// Partition is what a page has of one partition. Without Rows it stands for one row, of a
// partition that has only its static row. That comes unless the request has Spans, or a
// condition on a clustering or regular column.
type Partition struct {
	Key    []byte
	Static record.Row // its visible cells
	Rows   []Row
	// Encoded stands for Rows if the request says so.
	Encoded []EncodedRow
}

// EncodedRow is a row as record.Row.Append writes it. It has been decoded once, and so is valid.
type EncodedRow struct {
	Suffix, Fragment []byte
	Newest           int64 // as record.Row.Newest

	size int // that it takes of the page's bytes
}

// ScanResult is one page of a scan: the visible rows that pass the filter, merged over as many
// replicas as the level asks for.
type ScanResult struct {
	Partitions []Partition
	Count      int64 // rows
	// More: the page ended at a limit, or had taken half of its time, and rows may remain after
	// End. Where much was deleted or filtered it may have no rows.
	More bool
	End  Position
}

var errSkipWindows = errors.New("coordinator: a scan can skip windows only without a filter")

// Scan returns a page of a table. Errors: those of Read, and *CursorError.
func (c *Coordinator) Scan(ctx context.Context, req *ScanRequest) (*ScanResult, error) {
	var result *ScanResult
	indexed := false
	err := c.serveRead(ctx, opScan, req.Table, req.Options, func(ctx context.Context, e execution) (rows int, err error) {
		if record.CheckPartition(req.After.Partition) != nil {
			return 0, &CursorError{Reason: "its position is not a row of the table"}
		}
		if len(req.SkipWindows) > 0 && len(req.Filter) > 0 {
			return 0, errSkipWindows
		}
		s := newScanner(e, req)
		result, err = s.run(ctx)
		indexed = s.next.Indexed > 0
		if err != nil || req.Count {
			return 0, err
		}
		return int(result.Count), nil
	})
	if indexed {
		err = explainIndexTimeout(err)
	}
	return result, err
}
