package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The limits of the search for large partitions.
const (
	largestTables  = 10      // that are searched, if none is named
	candidatesEach = 100     // partitions that are measured, from each source of candidates
	countBytes     = 8 << 20 // of a partition without windows, beyond which its size is estimated

	// The beginning of a table without windows is read, up to so many rows and bytes.
	probeRows, probeBytes = 50_000, 32 << 20
	// A partition that exceeds this part of either is left early, and becomes a candidate.
	probeShare = 50
)

// Largest measures the partitions of a table that are likely to be its largest, and lists them in no order.
// Table 0 stands for the largest tables.
func (r *Replica) Largest(ctx context.Context, table uint32) (all []wire.Weight, err error) {
	panics.Recoverable(func() { all, err = r.largest(ctx, table) })
	if err != nil {
		return nil, fmt.Errorf("replica: find the largest partitions: %w", err)
	}
	return all, nil
}

func (r *Replica) largest(ctx context.Context, table uint32) (all []wire.Weight, err error) {
	v := r.views.adopted.Load()
	if v == nil {
		return nil, nil
	}
	tables := []uint32{table}
	if table == 0 {
		if tables, err = r.largestTables(v); err != nil {
			return nil, err
		}
	}
	for _, id := range tables {
		t := v.Table(id)
		if t == nil {
			return nil, fmt.Errorf("this node has no table with the id %d", id)
		}
		found, err := r.largestOf(ctx, v, t)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (r *Replica) largestTables(v *schema.View) ([]uint32, error) {
	var ids []uint32
	for _, t := range v.OnlineTables() {
		ids = append(ids, t.ID)
	}
	stats, err := r.engine.Estimator.Stats(ids)
	if err != nil {
		return nil, err
	}
	sizes := map[uint32]uint64{}
	for id, t := range stats.Tables {
		sizes[id] = t.Bytes + t.Unflushed
	}
	return heaviestKeys(sizes, largestTables), nil
}

// largestOf looks at the partitions at which table files begin: they lie at about equal distances of
// bytes. So a partition that takes more than a file is among them. For a table with few files, it also
// looks at what is written now, and at the table's beginning.
func (r *Replica) largestOf(ctx context.Context, v *schema.View, t *schema.TableView) ([]wire.Weight, error) {
	atFiles, err := r.engine.Estimator.Sample(t.ID)
	if err != nil {
		return nil, err
	}
	written := map[string]float64{}
	for _, load := range r.Writes.Loads(t.ID) {
		written[load.Partition] = load.Bytes
	}
	candidates := append(heaviestKeys(atFiles, candidatesEach), heaviestKeys(written, candidatesEach)...)
	if t.Windowed() {
		return r.measureListed(ctx, v, t, candidates)
	}
	atBeginning, err := r.probe(ctx, t)
	if err != nil {
		return nil, err
	}
	return r.measureUnlisted(ctx, t, append(candidates, heaviestKeys(atBeginning, candidatesEach)...))
}

// heaviestKeys returns the keys with the highest values.
func heaviestKeys[K, V cmp.Ordered](weights map[K]V, most int) []K {
	keys := slices.SortedFunc(maps.Keys(weights), func(a, b K) int { return cmp.Or(cmp.Compare(weights[b], weights[a]), cmp.Compare(a, b)) })
	return keys[:min(len(keys), most)]
}

// measureListed measures the candidates and the first names of a table with windows, by its directory.
func (r *Replica) measureListed(ctx context.Context, v *schema.View, t *schema.TableView, candidates []string) (all []wire.Weight, _ error) {
	q := wire.ListRequest{Version: v.Version.Number, Table: t.ID, Ranges: token.AllRanges(), Now: time.Now().Unix(), Details: true, MaxRows: candidatesEach}
	seen := map[string]bool{}
	add := func(q wire.ListRequest, only string) error {
		a := r.List(ctx, r.env.Self, &q)
		if a.Verdict.Code != wire.OK {
			return a.Verdict.Err()
		}
		for rest := a.Names; len(rest) > 0; {
			name, outline, next, err := record.NextEntry(rest)
			var o wire.Outline
			if err == nil {
				err = wire.DecodeOutline(outline, &o)
			}
			if err != nil {
				return err
			}
			if rest = next; !seen[string(name)] && (only == "" || only == string(name)) {
				seen[string(name)] = true
				all = append(all, wire.Weight{Table: t.ID, Partition: name, Rows: float64(o.Rows), Bytes: float64(o.Bytes)})
			}
		}
		return nil
	}
	if err := add(q, ""); err != nil {
		return nil, err
	}
	for _, name := range candidates {
		if one := q; !seen[name] {
			one.Prefix, one.MaxRows = []byte(name), 1 // the name itself comes first
			if err := add(one, name); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// measureUnlisted measures the candidates of a table without windows. It leaves out those without a visible row.
func (r *Replica) measureUnlisted(ctx context.Context, t *schema.TableView, candidates []string) (all []wire.Weight, err error) {
	l := &lister{
		r: r, ctx: ctx, t: t, q: &wire.ListRequest{Now: time.Now().Unix()}, a: &wire.ListAnswer{},
		left: countAll * r.cfg.MaxLooked, countBytes: countBytes,
	}
	if l.slices, err = r.engine.Slices(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.slices.Close()) }()
	seen := map[string]bool{}
	for _, name := range candidates {
		if seen[name] {
			continue
		}
		seen[name] = true
		l.a.Through = []byte(name)
		o, err := l.outline(token.Of(l.a.Through), nil)
		if err != nil && !errors.Is(err, storage.ErrGap) { // another replica speaks for a range in quarantine
			return nil, err
		}
		if l.slice.Live > 0 && err == nil {
			all = append(all, wire.Weight{Table: t.ID, Partition: l.a.Through, Rows: float64(o.Rows), Bytes: float64(o.Bytes)})
		}
	}
	return all, nil
}

// probe returns the stored bytes of the first partitions of a table, and so of all partitions of a small one.
func (r *Replica) probe(ctx context.Context, t *schema.TableView) (sizes map[string]int, _ error) {
	var gaps storage.Gaps
	err := r.reads.withGaps(&gaps, func() (err error) {
		sizes = map[string]int{}
		if gaps.Ranges(&t.Shape) != (token.Set{}) { // a scan must not meet a gap
			return nil
		}
		scanner, err := r.engine.Scan(ctx, storage.ScanRequest{Shape: &t.Shape, Ranges: token.AllRanges(), First: token.Min, Last: token.Max, Dropped: t.Dropped})
		if err != nil {
			return err
		}
		defer func() { err = scanner.Close() }()
		for rows, bytes := 0, 0; rows < probeRows && bytes < probeBytes && scanner.NextPartition(); {
			_, name, _, _ := scanner.Partition()
			count, size, whole := probePartition(scanner)
			sizes[string(name)] = size
			if !whole {
				sizes[string(name)] += probeBytes
			}
			rows += max(count, 1)
			bytes += size + len(name)
		}
		return nil
	})
	return sizes, err
}

func probePartition(scanner *storage.Scanner) (rows, bytes int, whole bool) {
	for ; rows < probeRows/probeShare && bytes < probeBytes/probeShare; rows++ {
		suffix, fragment, ok := scanner.NextRow(nil)
		if !ok {
			return rows, bytes, true
		}
		bytes += len(suffix) + len(fragment)
	}
	return rows, bytes, false
}
