package archive

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

func TestNoCommandReadsAManifestTwice(t *testing.T) {
	for name, command := range map[string]func(*cluster){
		"create": func(c *cluster) { c.live(1) },
		"search": func(c *cluster) { _, _, _ = c.search(everything, LogsRequest{Span: days(0, 100)}) },
		"erase":  func(c *cluster) { c.eraseEverywhere(secret) },
		"verify": func(c *cluster) { _, _ = c.repo().Verify(t.Context(), backup.VerifyOptions{}) },
		"prune with a preview": func(c *cluster) {
			repo := c.repo()
			for _, dryRun := range []bool{true, true, false} {
				_, err := repo.Prune(t.Context(), backup.PruneOptions{Now: c.now, DryRun: dryRun})
				must(t, err)
			}
		},
	} {
		c := withWork(t)
		c.store.concurrency, c.store.reads = 8, map[string]int{}
		command(c)
		read := 0
		for file, reads := range c.store.reads {
			if strings.HasSuffix(file, "manifest.json") {
				read++
				if reads > 1 {
					t.Errorf("%s reads %s %d times", name, file, reads)
				}
			}
		}
		if read < 3 {
			t.Errorf("%s has read %d manifests", name, read)
		}
	}
}

// distantStore is a directory that responds as late as a bucket, and lists 1,000 entries at a time.
type distantStore struct{ objstore.Store }

const latency = 30 * time.Millisecond

func (distantStore) Concurrency() int { return objstore.S3Concurrency }

func (d distantStore) Get(ctx context.Context, name string) ([]byte, error) {
	_ = conc.Sleep(ctx, latency)
	return d.Store.Get(ctx, name)
}

func (d distantStore) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	_ = conc.Sleep(ctx, latency)
	return d.Store.GetRange(ctx, name, offset, length)
}

func (d distantStore) List(ctx context.Context, folder string) ([]objstore.Entry, error) {
	entries, err := d.Store.List(ctx, folder)
	_ = conc.Sleep(ctx, time.Duration(1+len(entries)/1000)*latency)
	return entries, err
}

// hourlyArchive returns a location with an extract for each hour, and one backup. The extracts are copies
// of a real one, with other times.
func hourlyArchive(b *testing.B, extracts int) (*cluster, distantStore) {
	c := newCluster(b)
	c.table.Window = schema.Seconds(time.Hour)
	c.live(5)
	c.prune(new(10 * year))
	all, err := c.repo().List(b.Context())
	must(b, err)
	model, err := c.repo().Manifest(b.Context(), all[slices.IndexFunc(all, func(s backup.Summary) bool { return s.Rows > 0 })].ID)
	must(b, err)
	dir := b.TempDir()
	write := func(name string, data []byte) {
		must(b, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(b, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	for name, data := range c.store.files {
		if strings.HasPrefix(name, "0000") || strings.HasPrefix(name, model.ID+"/packs") {
			write(name, data)
		}
	}
	index := c.store.files[model.Index[0].Name]
	for hour := range extracts {
		m, from := *model, firstDay.Add(time.Duration(hour)*time.Hour)
		m.Sequence, m.Started, m.Finished = uint64(hour+1), from.Add(day), from.Add(day)
		m.ID = fmt.Sprintf("%s-%08x", m.Started.Format("20060102T150405Z"), hour)
		times := coverage.Span{From: coverage.At(from), To: coverage.At(from.Add(time.Hour))}
		m.Extract = &backup.Extract{Origin: "origin-" + m.ID, Generation: 1, Times: coverage.Set{times}, Borrows: []string{model.ID}}
		m.Index = []backup.File{{Name: m.ID + "/index/000001", SHA256: model.Index[0].SHA256}}
		content, err := json.Marshal(&m)
		must(b, err)
		write(m.ID+"/manifest.json", fmt.Appendf(nil, `{"sha256":"%x","content":%s}`+"\n", sha256.Sum256(content), content))
		write(m.Index[0].Name, index)
	}
	c.now = firstDay.Add(time.Duration(extracts)*time.Hour + 2*day)
	c.retire()
	_, err = create.Create(b.Context(), c, backup.Open(objstore.Dir(dir)), create.Options{})
	must(b, err)
	return c, distantStore{objstore.Dir(dir)}
}

// BenchmarkYearOfManifests times commands on a store that takes 30 ms for each request. For a search, that is
// the time until it reads its first chunk.
func BenchmarkYearOfManifests(b *testing.B) {
	for _, extracts := range []int{900, 9000} {
		c, store := hourlyArchive(b, extracts)
		search := func(span coverage.Span) func(*backup.Repository) error {
			return func(repo *backup.Repository) error {
				a, err := Open(b.Context(), repo)
				must(b, err)
				q, err := logql.Parse(everything)
				must(b, err)
				return a.Logs(b.Context(), LogsRequest{Program: q.Programs()[0], Span: span, Limit: 1}, Options{AllowGaps: true}, func(round.Event) error { return nil })
			}
		}
		for _, command := range []struct {
			name string
			run  func(*backup.Repository) error
		}{
			{"search of a day", search(days(0, 1))},
			{"search of all", search(days(0, 1000))},
			{"create", func(repo *backup.Repository) error {
				c.now = c.now.Add(time.Hour)
				_, err := create.Create(b.Context(), c, repo, create.Options{})
				return err
			}},
			{"prune", func(repo *backup.Repository) error {
				_, err := repo.Prune(b.Context(), backup.PruneOptions{Now: c.now})
				return err
			}},
			{"verify", func(repo *backup.Repository) error {
				_, err := repo.Verify(b.Context(), backup.VerifyOptions{})
				return err
			}},
		} {
			b.Run(fmt.Sprint(extracts, "/", command.name), func(b *testing.B) {
				for b.Loop() {
					must(b, command.run(backup.Open(store)))
				}
			})
		}
	}
}
