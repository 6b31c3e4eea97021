package coordinator

import (
	"context"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// SumsRequest asks what some windows of a table hold, without a scan.
type SumsRequest struct {
	Table       *schema.TableView
	First, Last token.RangeID // inclusive
	Windows     []uint32      // ascending. A table without windows has window 0
	Level       quorum.Level
}

// Sums returns for each window the record.LeafContent.Sum of its rows in the request's ranges. It
// leaves a window out unless, in every range, enough replicas for the level know their sum and agree.
// It leaves all out while one of the ranges moves.
// Errors: those of Read.
func (c *Coordinator) Sums(ctx context.Context, req *SumsRequest) (sums map[uint32]record.Digest, err error) {
	scan := &ScanRequest{First: req.First.First(), Last: req.Last.Last(), Options: ReadOptions{Level: req.Level}}
	ranges := token.Between(req.First, req.Last)
	err = c.serveRead(ctx, opScan, req.Table, scan.Options, func(ctx context.Context, e execution) (int, error) {
		if len(req.Windows) == 0 || e.anyMoves(ranges) {
			return 0, nil
		}
		s := newScanner(e, scan)
		request := s.next
		request.Ranges = ranges
		request.Raw = true // every replica sends its entries
		request.SumWindows = req.Windows
		round, err := s.ask(ctx, request)
		if err != nil {
			return 0, err
		}
		sums, err = round.agreedSums()
		return 0, err
	})
	return sums, err
}

// anyMoves reports whether one of some ranges of the table is getting other replicas.
func (e *execution) anyMoves(ranges token.Set) bool {
	for id := range ranges.All() {
		if e.view.Ring.Changes(e.table.Placement, id) {
			return true
		}
	}
	return false
}

// agreedSums adds up the responses to a round that has asked for sums.
func (r *scanRound) agreedSums() (map[uint32]record.Digest, error) {
	sums := map[uint32]record.Digest{}
	for _, window := range r.request.SumWindows {
		sums[window] = record.Digest{}
	}
	var f findings
	for id := range r.nonEmpty().All() {
		r.look(id, &f)
		if err := addAgreed(sums, f.found); err != nil {
			return nil, fmt.Errorf("coordinator: sums of range %d: cannot decode a replica's response: %w", id, err)
		}
	}
	return sums, nil
}

// addAgreed adds the sums of one range, and deletes the windows for which its replicas show none together.
func addAgreed(sums map[uint32]record.Digest, found []sieve.Found) (err error) {
	replicas := make([]map[uint32]wire.WindowSum, len(found))
	for i, f := range found {
		if f.ScanPart == nil {
			continue // the replica has no rows in these windows
		}
		if replicas[i], err = wire.DecodeWindowSums(f.Entries); err != nil {
			return err
		}
	}
	for window, sum := range sums {
		first := replicas[0][window]
		differ := slices.ContainsFunc(replicas[1:], func(other map[uint32]wire.WindowSum) bool { return other[window] != first })
		if differ || first.Unknown {
			delete(sums, window)
			continue
		}
		total := record.LeafContent{Sum: sum}
		total.Add(first.Sum)
		sums[window] = total.Sum
	}
	return nil
}
