package query

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// store is a directory in which one system keeps one data set.
type store struct {
	name  string
	data  *dataset
	dir   string
	start func(context.Context) (system, error)

	settings string // all that shapes the store, but for the program
	program  string // the file whose contents identify the program
	ours     bool   // the program is the Dunlin under test

	batch, writers int
	settling       time.Duration // after the last write, within which the system begins its last merges
}

func (s *store) String() string { return fmt.Sprintf("%s (%s)", s.name, s.data) }

// receipt describes a store that is loaded and settled. It lies beside the store's directory.
type receipt struct {
	Settings, Program string
	Load              time.Time // when the load began; stores that were loaded in turns have the same

	IngestCPU time.Duration // with merges
	ZSTDBytes int64         `json:",omitempty"` // of ClickHouse
}

func (s *store) receiptFile() string { return s.dir + ".json" }

func (s *store) receipt() (r receipt, err error) {
	encoded, err := os.ReadFile(s.receiptFile())
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(encoded, &r)
	return r, err
}

func (s *store) writeReceipt(r receipt) error {
	encoded, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(s.receiptFile(), encoded, 0o600)
}

// newReceipt returns the receipt of a load that begins now, without its figures.
func (s *store) newReceipt(load time.Time) (receipt, error) {
	program, err := os.ReadFile(s.program)
	return receipt{
		Settings: fmt.Sprintf("events %d, %s", eventsVersion, s.settings),
		Program:  fmt.Sprintf("%x", sha256.Sum256(program)),
		Load:     load,
	}, err
}

// kept reports whether an earlier run has loaded stores in turns, with today's settings and programs.
// With reuse, another build of Dunlin will do.
func kept(stores []*store, reuse bool) bool {
	first, _ := stores[0].receipt()
	return !slices.ContainsFunc(stores, func(s *store) bool {
		got, err := s.receipt()
		if err != nil {
			return true
		}
		want, err := s.newReceipt(first.Load)
		sameProgram := got.Program == want.Program || (s.ours && reuse)
		return err != nil || !sameProgram || got.Settings != want.Settings || !got.Load.Equal(want.Load)
	})
}

// The last numbers of the stores' addresses. A single node adds the index of its shape.
const (
	clusterHost  = 1
	singleHost   = 10
	baselineHost = 20
	largeHost    = 30
	victoriaHost = 40
	linesHost    = 50
)

func (b *bench) hosts(first, count int) []string { return servers.Hosts(b.network, first, count) }

func (b *bench) newStore(name string, d *dataset, program string) *store {
	return &store{name: name, data: d, dir: filepath.Join(b.keep, d.String(), name), program: program, batch: 1000, writers: 4, settling: 20 * time.Second}
}

func (b *bench) budgetFlag() string { return fmt.Sprintf("--memory-budget=%dMiB", b.budget) }

func (b *bench) dunlinStore(name string, d *dataset, binary string, hosts []string) *store {
	s := b.newStore(name, d, binary)
	s.settings = fmt.Sprint(b.budgetFlag(), " ", hosts)
	s.ours = binary == b.dunlin
	s.settling = 62 * time.Second // a node packs its runs again after a minute without writes
	s.start = func(ctx context.Context) (system, error) {
		started, err := startDunlin(ctx, binary, s.dir, hosts, b.budgetFlag(), unthrottled)
		started.pushed = d.shape == pushedShape
		return started, err
	}
	return s
}

func (b *bench) singleStore(d *dataset) *store {
	return b.dunlinStore("dunlin", d, b.dunlin, b.hosts(singleHost+slices.Index(shapes, d.shape), 1))
}

func (b *bench) baselineStore(d *dataset) *store {
	return b.dunlinStore("baseline", d, b.baseline, b.hosts(baselineHost+slices.Index(shapes, d.shape), 1))
}

func (b *bench) clusterStore() *store {
	return b.dunlinStore("cluster", b.data[0], b.dunlin, b.hosts(clusterHost, 3))
}

func (b *bench) largeStore() *store {
	return b.dunlinStore("large", newDataset(b.data[0].shape, scaleFactor*b.events), b.dunlin, b.hosts(largeHost, 1))
}

// peerStores returns ClickHouse's store, and then that of VictoriaLogs if there is a binary.
func (b *bench) peerStores(d *dataset) []*store {
	c := b.newStore("clickhouse", d, "scripts/queries/requirements.txt")
	c.batch, c.writers = 100_000, 1
	c.start = func(ctx context.Context) (system, error) { return startClickHouse(ctx, c.dir) }
	if b.victoriaLogs == "" {
		return []*store{c}
	}
	v := b.newStore("victoria-logs", d, b.victoriaLogs)
	v.writers = 1
	v.start = func(ctx context.Context) (system, error) {
		return startVictoriaLogs(ctx, b.victoriaLogs, v.dir, b.hosts(victoriaHost+slices.Index(shapes, d.shape), 1)[0])
	}
	return []*store{c, v}
}

// neededStores lists the stores of the chosen parts. Those of one group are loaded in turns. The
// groups that take longest to settle come first, so that the others load meanwhile.
func (b *bench) neededStores() (groups [][]*store) {
	if b.has("scale") {
		groups = append(groups, []*store{b.largeStore()})
	}
	for i, d := range b.data {
		switch {
		case b.has("writes"):
			groups = append(groups, []*store{b.singleStore(d), b.baselineStore(d)})
		case b.has("search"), b.has("scale") && i == 0:
			groups = append(groups, []*store{b.singleStore(d)})
		}
	}
	if b.has("lines") {
		groups = append(groups, b.lineStores())
	}
	if b.has("quorum") || b.has("appends") {
		groups = append(groups, []*store{b.clusterStore()})
	}
	if b.has("search") {
		for _, d := range b.data {
			for _, s := range b.peerStores(d) {
				groups = append(groups, []*store{s})
			}
		}
	}
	return groups
}
