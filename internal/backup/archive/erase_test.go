package archive

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// tryErase erases the events whose data matches a regular expression from the location.
func (c *cluster) tryErase(pattern string, o backup.EraseOptions) (backup.Erased, error) {
	q, err := logql.Parse(everything + " |~ `" + strings.Trim(pattern, `"`) + "`")
	must(c.t, err)
	o.Now = c.now
	e := NewErasure(c.t.Context(), c.repo(), q.Programs()[0], coverage.Since(0), 100, o)
	if _, err := e.Search(c.t.Context()); err != nil {
		return backup.Erased{}, err
	}
	return e.Run(c.t.Context())
}

func patternOf(text string) *regexp.Regexp { return regexp.MustCompile(strings.Trim(text, `"`)) }

// forget erases events from the cluster and from the model.
func (c *cluster) forget(text string) {
	pattern := patternOf(text)
	c.saved = slices.DeleteFunc(c.saved, pattern.MatchString)
	maps.DeleteFunc(c.rows, func(_ string, e round.Event) bool { return pattern.Match(e.Data) })
}

func (c *cluster) eraseEverywhere(text string) backup.Erased {
	c.t.Helper()
	c.forget(text)
	done, err := c.tryErase(text, backup.EraseOptions{})
	if err != nil || len(done.Unreached) > 0 {
		c.t.Fatalf("erase %s: %v, %q", text, err, done.Unreached)
	}
	c.expectGone(text)
	return done
}

var unzip, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))

// filesWith decompresses every file of the location, without the help of the product's code.
func (c *cluster) filesWith(text string) (names []string) {
	pattern := patternOf(text)
	for _, name := range c.store.names() {
		data := c.store.files[name]
		plain, _ := unzip.DecodeAll(data, nil) // all frames, up to any damage
		if pattern.Match(data) || pattern.Match(plain) {
			names = append(names, name)
		}
	}
	return names
}

func (c *cluster) expectGone(text string) {
	c.t.Helper()
	if names := c.filesWith(text); len(names) > 0 {
		c.t.Fatalf("%s is still in %v", text, names)
	}
}

// contents returns the sorted data of each backup without some events, by its start and kind. A backup
// and its replacement must agree.
func (c *cluster) contents(without string) map[string]string {
	c.t.Helper()
	ctx, repo := c.t.Context(), c.repo()
	all, err := repo.List(ctx)
	must(c.t, err)
	contents, pattern := map[string]string{}, patternOf(without)
	for _, b := range all {
		if !b.State.Readable() {
			continue
		}
		m, err := repo.Manifest(ctx, b.ID)
		must(c.t, err)
		var events []string
		must(c.t, repo.ReadRecords(ctx, repo.Chunks(ctx, m, m.Table(backup.EventsTable)), backup.Visitor{Record: func(r *rowchunk.Record) error {
			if data := string(r.Cells[0].Value); !pattern.MatchString(data) {
				events = append(events, data)
			}
			return nil
		}}))
		key, data := fmt.Sprint(b.Started, b.State), fmt.Sprint(slices.Sorted(slices.Values(events)))
		if other, twice := contents[key]; twice && other != data {
			c.t.Fatalf("%s has %s, and its twin %s", b.ID, data, other)
		}
		contents[key] = data
	}
	return contents
}

// secret is in one event of each day.
const secret = `Jan\d\dT09`

// withSecrets has extracts, backups that share chunks, and chunks that no index names.
func withSecrets(t *testing.T) *cluster {
	c := newCluster(t)
	c.segmentSize = 1024
	c.live(4)
	c.prune(new(year))
	c.live(2)
	return c
}

// TestErasureSearchesARepairedPackAgain: a backup repairs the pack while the erasure waits for its confirmation.
func TestErasureSearchesARepairedPackAgain(t *testing.T) {
	c := withSecrets(t)
	pack := c.filesWith(secret)[0]
	intact := c.store.files[pack]
	c.store.files[pack] = []byte{}
	q, err := logql.Parse(everything + " |~ `" + strings.Trim(secret, `"`) + "`")
	must(t, err)
	e := NewErasure(t.Context(), c.repo(), q.Programs()[0], coverage.Since(0), 100, backup.EraseOptions{Now: c.now})
	_, err = e.Search(t.Context())
	must(t, err)
	c.store.files[pack] = intact
	_, err = e.Run(t.Context())
	must(t, err)
	c.expectGone(secret)
}

func TestErasureKeepsAllOtherEvents(t *testing.T) {
	c := withSecrets(t)
	want := c.contents(secret)
	one := strings.Trim(c.saved[0], `"`)
	untouched := slices.DeleteFunc(c.store.packs(), func(name string) bool { return slices.Contains(c.filesWith(one), name) })
	alone := c.fork()
	alone.eraseEverywhere(one)
	if len(untouched) == 0 || slices.ContainsFunc(untouched, func(name string) bool { return alone.store.files[name] == nil }) {
		t.Errorf("of the packs without a match, %v, only these are left: %v", untouched, alone.store.packs())
	}

	c.eraseEverywhere(secret)
	if got := c.contents("nothing"); !maps.Equal(got, want) {
		t.Errorf("the backups have %v, want %v", got, want)
	}
	c.expectAll()
	c.now = c.now.Add(1000)
	c.backUp(create.Options{})
	c.prune(nil)
	c.expectAll()
	c.expectGone(secret)
}

// TestBackupAfterAnErasureIsComplete: the cluster still has the events, so the next backup must have them too.
func TestBackupAfterAnErasureIsComplete(t *testing.T) {
	c := withSecrets(t)
	c.uncut = true // so that chunks lose only some of their rows
	c.now = c.now.Add(1000)
	c.backUp(create.Options{Full: true})
	_, err := c.tryErase(secret, backup.EraseOptions{})
	must(t, err)
	c.now = c.now.Add(1000)
	if rows, _ := c.create(create.Options{}).Totals(); rows != int64(len(c.rows)) {
		t.Errorf("the backup has %d of %d events", rows, len(c.rows))
	}
}

func TestErasureFindsChunksThatNoIndexNames(t *testing.T) {
	c := newCluster(t)
	c.segmentSize = 4096
	c.live(2)
	deleted := c.saved[len(c.saved)-1]
	c.forget(deleted)
	c.now = c.now.Add(1000)
	c.backUp(create.Options{})
	c.prune(new(year))
	holders := c.filesWith(deleted)
	if len(holders) == 0 {
		t.Fatal("no pack has kept the deleted event")
	}
	pack := c.store.files[holders[0]]
	c.store.files[holders[0]+".123.tmp"] = pack[:len(pack)-1]
	c.eraseEverywhere(deleted)
	c.expectAll()
}

func TestErasureMayStopAnywhere(t *testing.T) {
	c := withSecrets(t)
	want := c.contents(secret)
	atEachOperation(c, func(c *cluster) { c.eraseEverywhere(secret) }, func(c *cluster, last int64) {
		c.killAt(last)
		_, _ = c.tryErase(secret, backup.EraseOptions{})
		c.store.before = nil
		if got := c.contents(secret); !maps.Equal(got, want) {
			t.Fatalf("killed at operation %d, the backups have %v, want %v", last, got, want)
		}
		if last%2 == 0 {
			c.prune(nil)
		}
		c.eraseEverywhere(secret)
		c.expectAll()
	})
}

func (c *cluster) killAt(operation int64) {
	c.store.operations.Store(0)
	c.store.before = func(n int64) error {
		if n >= operation {
			return errors.New("killed")
		}
		return nil
	}
}

// eraseAndCheck allows an erasure to fail. It reports whether the erasure has succeeded.
func (c *cluster) eraseAndCheck() bool {
	_, err := c.tryErase(secret, backup.EraseOptions{})
	return err == nil
}

func (c *cluster) backUpAndPrune() {
	c.now = c.now.Add(1000)
	_, _ = create.Create(c.t.Context(), c, c.repo(), create.Options{SegmentSize: c.segmentSize, Reported: true})
	c.lastReport = c.now
	_, _ = c.tryPrune(nil)
}

// TestErasureBesideABackupAndAPrune runs each inside each operation of the other. Either may fail, but
// success must be true, and no other event may be lost.
func TestErasureBesideABackupAndAPrune(t *testing.T) {
	c := withSecrets(t)
	c.forget(secret)
	check := func(c *cluster, erased bool) {
		c.store.before = nil
		if erased {
			c.expectGone(secret)
		}
		c.contents(secret)
		_, err := c.tryErase(secret, backup.EraseOptions{AbandonUnfinished: true})
		must(t, err)
		c.expectGone(secret)
		c.expectAll()
		c.prune(nil)
		c.expectAll()
	}
	atEachOperation(c, func(c *cluster) { c.eraseAndCheck() }, func(c *cluster, n int64) {
		c.interject(n, c.backUpAndPrune)
		check(c, c.eraseAndCheck())
	})
	atEachOperation(c, (*cluster).backUpAndPrune, func(c *cluster, n int64) {
		erased := false
		c.interject(n, func() { erased = c.eraseAndCheck() })
		c.backUpAndPrune()
		check(c, erased)
	})
}

func TestErasureWaitsForAnUnfinishedBackup(t *testing.T) {
	c := withSecrets(t)
	c.write()
	delete(c.store.files, c.backUp(create.Options{})+"/manifest.json")
	files := c.store.names()
	if _, err := c.tryErase(secret, backup.EraseOptions{}); !errors.As(err, new(*backup.UnfinishedError)) || !slices.Equal(c.store.names(), files) {
		t.Fatalf("got %v, and the files %v", err, c.store.names())
	}
	_, err := c.tryErase(secret, backup.EraseOptions{AbandonUnfinished: true})
	must(t, err)
	c.expectGone(secret)
}

// TestExtractBorrowsThePacksOfItsOriginal: packs without a match are not copied, and must outlast prunes.
func TestExtractBorrowsThePacksOfItsOriginal(t *testing.T) {
	c := newCluster(t)
	c.segmentSize = segmentOfAPack
	c.writeTwoPacks()
	c.backUp(create.Options{})
	c.truncate()
	c.live(1)
	c.prune(new(year))
	done := c.eraseEverywhere("needle")
	all, err := c.repo().List(t.Context())
	must(t, err)
	if !slices.ContainsFunc(all, func(b backup.Summary) bool { return b.Format == 3 }) {
		t.Fatalf("no pack was borrowed: %+v", done)
	}
	c.live(2)
	c.prune(nil)
	c.expectAll()

	c.now = c.now.Add(20 * day)
	c.live(20)
	_, err = c.repo().Prune(t.Context(), backup.PruneOptions{KeepEvents: new(day), Shorten: true, Now: c.now})
	must(t, err)
	if first := c.store.packs()[0]; first < "20260110" {
		t.Errorf("%s has outlived its extract", first)
	}
}

func TestOneBadWriteCostsNoEvent(t *testing.T) {
	c := withSecrets(t)
	want := c.contents(secret)
	atEachOperation(c, func(c *cluster) { c.eraseEverywhere(secret) }, func(c *cluster, n int64) {
		old := c.store.names()
		c.interject(n, func() { // the store has damaged the last file that it was given
			if name := c.store.lastPut; name != "" && !slices.Contains(old, name) && c.store.lastPutAt == n-1 && !strings.HasSuffix(name, ".json") {
				c.store.flip(name, len(c.store.files[name])/2)
			}
		})
		_, _ = c.tryErase(secret, backup.EraseOptions{})
		c.store.before = nil
		if got := c.contents(secret); !maps.Equal(got, want) {
			t.Fatalf("after a bad write before operation %d, the backups have %v, want %v", n, got, want)
		}
	})
}

func TestErasureNamesWhatItCannotReach(t *testing.T) {
	intact := withSecrets(t)
	holders := intact.filesWith(secret)
	pack := holders[slices.IndexFunc(holders, func(name string) bool { // of an extract
		return intact.store.files[strings.Replace(name, "packs/000001", "manifest.json", 1)] != nil
	})]
	for name, harm := range map[string]func(*cluster){
		"Glacier":        func(c *cluster) { c.store.cold[pack] = true },
		"--drop-damaged": func(c *cluster) { c.store.flip(pack, len(c.store.files[pack])-1) },
		"is missing":     func(c *cluster) { delete(c.store.files, pack) },
		"index/000001":   func(c *cluster) { c.store.garble(strings.Replace(pack, "packs", "index", 1)) },
		"manifest.json":  func(c *cluster) { c.store.garble(strings.Replace(pack, "packs/000001", "manifest.json", 1)) },
	} {
		c := intact.fork()
		harm(c)
		done, err := c.tryErase(secret, backup.EraseOptions{})
		c.store.files[pack] = intact.store.files[pack]
		if left := c.filesWith(secret); err != nil || !strings.Contains(fmt.Sprint(done.Unreached), name) || !slices.Equal(left, []string{pack}) {
			t.Errorf("%s: %v, %q; matches are left in %v", name, err, done.Unreached, left)
		}
	}

	c := intact.fork()
	c.forget(secret)
	c.store.flip(pack, len(c.store.files[pack])-1)
	done, err := c.tryErase(secret, backup.EraseOptions{DropDamaged: true})
	if err != nil || len(done.Unreached) > 0 {
		t.Fatal(err, done.Unreached)
	}
	c.expectGone(secret)
	c.prune(nil)
	c.expectLoss(2)
	verified, err := c.repo().Verify(t.Context(), backup.VerifyOptions{Read: true})
	if err != nil || !slices.ContainsFunc(verified, func(v backup.Verified) bool { return v.Intact() && len(v.GivenUp) > 0 }) {
		t.Errorf("verify reports %+v, %v", verified, err)
	}
}

// TestTwoErasuresBreakNoBackup runs one inside each operation of the other.
func TestTwoErasuresBreakNoBackup(t *testing.T) {
	c := withSecrets(t)
	first, second := c.saved[len(c.saved)-1], c.saved[len(c.saved)-8]
	both := strings.Trim(first, `"`) + "|" + strings.Trim(second, `"`)
	want := c.contents(both)
	atEachOperation(c, func(c *cluster) { c.eraseEverywhere(first) }, func(c *cluster, n int64) {
		c.interject(n, func() { _, _ = c.tryErase(second, backup.EraseOptions{}) })
		_, _ = c.tryErase(first, backup.EraseOptions{})
		c.store.before = nil
		if got := c.contents(both); !maps.Equal(got, want) {
			t.Fatalf("at operation %d, the backups have %v, want %v", n, got, want)
		}
	})
}

func TestOneShortResponseHidesNoMatch(t *testing.T) {
	c := withSecrets(t)
	c.store.emptyOnce = c.filesWith(secret)[0]
	c.eraseEverywhere(secret)
}

func TestErasureNamesACopyOfAPack(t *testing.T) {
	c := withSecrets(t)
	pack := c.filesWith(secret)[0]
	c.store.files[pack+".bak"] = c.store.files[pack]
	c.store.files[pack+".txt"] = []byte("a note")
	done, err := c.tryErase(secret, backup.EraseOptions{})
	if err != nil || len(done.Unreached) != 1 || !slices.Equal(c.filesWith(secret), []string{pack + ".bak"}) || c.store.files[pack+".txt"] == nil {
		t.Errorf("%v, %q; the files are %v", err, done.Unreached, c.store.names())
	}
}

// TestAPackThatWasGivenUpBringsNoMatchBack: somebody puts a missing pack back after the erasure.
func TestAPackThatWasGivenUpBringsNoMatchBack(t *testing.T) {
	c := newCluster(t)
	pack := c.live(1)[0] + "/packs/000001"
	intact := c.store.files[pack]
	delete(c.store.files, pack)
	done, err := c.tryErase(secret, backup.EraseOptions{DropDamaged: true})
	if err != nil || len(done.Unreached) > 0 || len(done.Losing) != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	c.store.files[pack] = intact
	if found, _, err := c.searchWith(everything, LogsRequest{Span: days(0, 100)}, Options{AllowGaps: true}); err != nil || len(found) > 0 {
		t.Errorf("found %v (%v)", found, err)
	}
}
