package archive

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

const segmentOfAPack = 1 << 20

// writeTwoPacks writes more than a pack holds. The last event has the word needle.
func (c *cluster) writeTwoPacks() {
	noise := make([]byte, 1<<20)
	random := rand.NewChaCha8([32]byte{})
	for i := range 20 {
		_, _ = random.Read(noise)
		c.now = c.now.Add(time.Minute)
		e := round.Event{ID: event.LineID(c.now, 0, 0), Stream: []byte("s0"), Data: slices.Clone(noise)}
		if i == 19 {
			e.Data = []byte(`"needle"`)
		}
		c.put(e)
		c.saved = append(c.saved, string(e.Data))
	}
}

// expectLoss requires that a search fails, and that one with AllowGaps lacks at most some events, and names their times.
func (c *cluster) expectLoss(most int) {
	c.t.Helper()
	request := LogsRequest{Span: days(0, 100)}
	if _, _, err := c.search(everything, request); !strings.Contains(fmt.Sprint(err), " from 2026") {
		c.t.Errorf("a search ends with %v", err)
	}
	var skipped []Skipped
	found, _, err := c.searchWith(everything, request, Options{AllowGaps: true, Skipped: func(s []Skipped) { skipped = s }})
	must(c.t, err)
	lost := slices.DeleteFunc(slices.Clone(c.saved), func(data string) bool { return slices.Contains(found, data) })
	if len(skipped) == 0 || len(lost) > most || len(found)+len(lost) != len(c.saved) {
		c.t.Errorf("found %v, lost %v, and skipped %v", found, lost, skipped)
	}
	for _, data := range lost {
		at, _ := time.Parse(`2006"Jan02T15"`, "2026"+data)
		if !slices.ContainsFunc(skipped, func(s Skipped) bool { return s.Times.Has(at.UnixNano()) }) {
			c.t.Errorf("%s is missing, and not in the times of %v", data, skipped)
		}
	}
}

// withBadChunk damages a chunk that only the first of five backups supplies, and returns its intact pack.
func withBadChunk(t *testing.T) (c *cluster, pack string, intact []byte) {
	c = newCluster(t)
	ids := c.live(5)
	pack = ids[0] + "/packs/000001"
	intact = c.store.files[pack]
	c.store.flip(pack, 20)
	return c, pack, intact
}

func TestPruneGoesOnPastABadChunk(t *testing.T) {
	c, pack, intact := withBadChunk(t)
	c.expectLoss(3)
	result, err := c.tryPrune(new(year))
	if err != nil || len(result.Events.Failures) > 0 || len(result.Removed) != 4 || !strings.Contains(fmt.Sprint(result.Events.Damage), pack) {
		t.Fatalf("%v: %+v, %+v", err, result, result.Events)
	}
	c.live(2)
	c.prune(nil)
	c.expectLoss(3)

	verified, err := c.repo().Verify(t.Context(), backup.VerifyOptions{Read: true})
	must(t, err)
	verified = slices.DeleteFunc(verified, func(v backup.Verified) bool { return v.Intact() })
	if len(verified) != 1 || !verified[0].Extract || !verified[0].Affected.Overlaps(days(0, 1)) {
		t.Errorf("verify reports %+v", verified)
	}
	if c.store.files[pack] == nil {
		t.Fatal("the damaged pack was deleted")
	}
	c.store.files[pack] = intact
	c.expectAll()
}

func TestPruneKeepsABackupWithAnIntactCopy(t *testing.T) {
	c := newCluster(t)
	spare := c.live(1)[0]
	c.now = c.now.Add(1000)
	c.store.flip(c.backUp(create.Options{Full: true})+"/packs/000001", 20)
	c.now = c.now.Add(10 * day)
	c.live(1)
	for range 2 {
		result, err := c.tryPrune(new(year))
		if err != nil || !slices.Contains(result.Kept, backup.Kept{ID: spare, Reason: backup.KeptSpare}) {
			t.Fatalf("%v: %+v", err, result)
		}
	}
}

func TestColdFilesAreNamedAndNotBuiltOn(t *testing.T) {
	c := withWork(t)
	for _, pack := range c.store.packs() {
		c.store.cold[pack] = true
	}
	ctx := t.Context()
	verified, err := c.repo().Verify(ctx, backup.VerifyOptions{})
	must(t, err)
	for _, v := range verified {
		if len(v.Damage) > 0 || (v.Rows > 0 && len(v.Cold) == 0) {
			t.Errorf("verify reports %+v", v)
		}
	}
	newest, err := c.repo().Find(ctx, "", nil)
	must(t, err)
	_, _, searchErr := c.search(everything, LogsRequest{Span: days(0, 100)})
	files := c.store.names()
	_, pruneErr := c.tryPrune(nil)
	for _, err := range []error{c.repo().CheckFiles(ctx, newest, []*backup.Table{newest.Table(backup.EventsTable)}), searchErr, pruneErr} {
		if !errors.As(err, new(*backup.ColdError)) {
			t.Errorf("got %v", err)
		}
	}
	if !slices.Equal(c.store.names(), files) {
		t.Error("the prune has changed files")
	}
	c.expectLoss(len(c.saved))

	c.store.cold[newest.ID+"/manifest.json"] = true
	c.now = c.now.Add(1000)
	made := c.create(create.Options{})
	verified, err = c.repo().Verify(ctx, backup.VerifyOptions{ID: made.ID, Read: true})
	if err != nil || !verified[0].Intact() || made.ColdPacks == 0 {
		t.Errorf("the next backup has refused %d packs: %+v, %v", made.ColdPacks, verified, err)
	}
}

func TestColdManifestsStopOnlyWhatNeedsThem(t *testing.T) {
	c := newCluster(t)
	ids := c.live(2)
	freeze := func(id string) {
		for _, name := range c.store.names() {
			c.store.cold[name] = c.store.cold[name] || strings.HasPrefix(name, id)
		}
	}
	freeze(ids[0])
	c.now = c.now.Add(time.Hour)
	newest := c.backUp(create.Options{})
	verified, err := c.repo().Verify(t.Context(), backup.VerifyOptions{})
	if err != nil || len(verified) != 3 || len(verified[0].Cold) != 2 || !verified[2].Intact() {
		t.Errorf("verify reports %+v, %v", verified, err)
	}
	freeze(newest)
	if _, err := create.Create(t.Context(), c, c.repo(), create.Options{}); !errors.As(err, new(*backup.ColdError)) {
		t.Errorf("a backup after a cold one ends with %v", err)
	}
}
