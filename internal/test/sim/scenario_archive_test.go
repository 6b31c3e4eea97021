package sim

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

const (
	archiveDay   = 24 * time.Hour
	archiveDays  = 30
	eventsPerDay = 8000
)

// meteredStore counts the bytes that are read of a directory.
type meteredStore struct {
	objstore.Dir
	read atomic.Int64
}

func (m *meteredStore) Get(ctx context.Context, name string) ([]byte, error) {
	data, err := m.Dir.Get(ctx, name)
	m.read.Add(int64(len(data)))
	return data, err
}

func (m *meteredStore) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	m.read.Add(length)
	return m.Dir.GetRange(ctx, name, offset, length)
}

// archiveStory is a cluster with windows of a day, and the location of its backups.
type archiveStory struct {
	*outage
	backups *backups
	store   *meteredStore
	api     *dunlin.Client
}

func newArchiveStory(t *testing.T, nodes int) *archiveStory {
	o := newOutage(t, nodes, everyday.with(func(c *node.Config) { c.ReplicationFactor, c.EventsWindow = 1, archiveDay }))
	store := &meteredStore{Dir: objstore.Dir(t.TempDir())}
	return &archiveStory{o, &backups{t: t, source: newAdministrator(t, o.c), repo: backup.Open(store)}, store, o.goClient(1)}
}

func (s *archiveStory) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *archiveStory) close() {
	s.api.Close()
	s.end()
}

// appendDay writes the log lines of the day with a number.
func (s *archiveStory) appendDay(first time.Time, number int) {
	logs := eventgen.Logs{Seed: 1, Streams: 40, Run: 20}
	var events []dunlin.Event
	for n := int64(number) * eventsPerDay; len(events) < eventsPerDay; n++ {
		data, kind := logs.AppendData(nil, n)
		id := event.LineID(first.Add(time.Duration(n)*(archiveDay/eventsPerDay)), uint32(n), 0)
		events = append(events, dunlin.Event{Stream: string(eventgen.AppendStreamName(nil, logs.Stream(n))), ID: id.String(), Type: kind, Data: data})
	}
	for batch := range slices.Chunk(events, 1000) {
		_, err := s.api.AppendBatch(s.t.Context(), batch, "")
		s.check(err)
	}
}

func (s *archiveStory) storedBytes() (bytes float64) {
	s.check(filepath.Walk(s.store.String(), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			bytes += float64(info.Size())
		}
		return err
	}))
	return bytes
}

// liveMonth backs up and prunes at 03:00 of each day. The nodes are off in between, which saves real time.
func (s *archiveStory) liveMonth(first time.Time) {
	s.retain(3 * archiveDay)
	for number := range archiveDays {
		due := first.Add(time.Duration(number+1) * archiveDay)
		s.c.each(s.c.Stop)
		time.Sleep(time.Until(due) - 7*time.Minute) // a node drops nothing in its first five minutes
		s.syncClocks()
		s.begin()
		s.confirmClock(0)
		time.Sleep(time.Until(due))
		s.appendDay(first, number)
		made, err := s.backups.create(s.t.Context())
		s.check(err)
		if rows := made.Summary().Rows; rows > eventsPerDay*25/8 {
			s.t.Fatalf("on day %d the cluster has %d events, which is more than 3 days and 3 hours", number, rows)
		}
		_, err = s.backups.repo.Prune(s.t.Context(), backup.PruneOptions{Keep: 7 * archiveDay, KeepEvents: new(365 * archiveDay), Now: time.Now()})
		s.check(err)
	}
}

// askArchive and askCluster return the matches or the hourly points of the day from a time. The last point is
// at 23:00, because one at midnight would cover the first instant of the next window.
func (s *archiveStory) askArchive(q *logql.Query, from time.Time) (answer []string) {
	ctx, options := s.t.Context(), archive.Options{Now: time.Now()}
	span := coverage.Span{From: from.UnixNano(), To: from.Add(archiveDay).UnixNano()}
	a, err := archive.Open(ctx, s.backups.repo.Reopen())
	s.check(err)
	if !q.IsMetric() {
		s.check(a.Logs(ctx, archive.LogsRequest{Program: q.Programs()[0], Span: span, Backward: true}, options, func(e round.Event) error {
			answer = append(answer, fmt.Sprintf("%s %s %s %s", e.Stream, e.ID, e.Type, e.Data))
			return nil
		}))
		return answer
	}
	const hour = int64(time.Hour)
	series, _, err := a.Metric(ctx, q, logql.Grid{Start: span.From + hour, End: span.To - hour, Step: hour}, options)
	s.check(err)
	for _, one := range series {
		for _, p := range one.Points {
			answer = append(answer, fmt.Sprint(one.Labels.Get("type"), p.Time, p.Value))
		}
	}
	return answer
}

func (s *archiveStory) askCluster(text string, metric bool, from time.Time) (answer []string) {
	if !metric {
		for m, err := range s.api.Query(s.t.Context(), text, dunlin.QueryOptions{From: from, To: from.Add(archiveDay), Desc: true}) {
			s.check(err)
			answer = append(answer, fmt.Sprintf("%s %s %s %s", m.Stream, m.ID, m.Type, m.Data))
		}
		return answer
	}
	series, err := s.api.QueryMetric(s.t.Context(), text, dunlin.QueryOptions{From: from.Add(time.Hour), To: from.Add(23 * time.Hour), Step: time.Hour})
	s.check(err)
	for _, one := range series {
		for _, p := range one.Points {
			answer = append(answer, fmt.Sprint(one.Labels["type"], p.Time.UnixNano(), p.Value))
		}
	}
	return answer
}

// TestArchiveOfAMonth holds the archive of a cluster with three days against a cluster that kept everything.
func TestArchiveOfAMonth(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		midnight := time.Now().Truncate(archiveDay)
		first := midnight.Add(3 * time.Hour)
		archived := newArchiveStory(t, 2) // retention needs two clocks
		func() {
			defer archived.close()
			archived.liveMonth(first)
		}()
		whole := newArchiveStory(t, 1)
		defer whole.close()
		for number := range archiveDays {
			whole.appendDay(first, number)
		}
		_, err := whole.backups.create(t.Context())
		whole.check(err)
		oneCopy := whole.storedBytes()
		report := func(what string, ratio, most float64) {
			t.Logf("%s: %.2f", what, ratio)
			if ratio > most {
				t.Errorf("that is more than %.1f", most)
			}
		}
		report(fmt.Sprintf("the archive's bytes ÷ one copy of %.0f bytes", oneCopy), archived.storedBytes()/oneCopy, 1.3)

		for _, text := range []string{`{stream=~".+"} |= "17"`, `sum by (type) (bytes_over_time({stream=~".+"}[1h]))`} {
			q, err := logql.Parse(text)
			whole.check(err)
			var ratios []float64
			for number := 1; number < archiveDays; number++ {
				from := midnight.Add(time.Duration(number) * archiveDay)
				archived.store.read.Store(0)
				got, want := archived.askArchive(q, from), whole.askCluster(text, q.IsMetric(), from)
				if len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("%s on day %d: the archive's %d results differ from the cluster's %d", text, number, len(got), len(want))
				}
				ratios = append(ratios, float64(archived.store.read.Load())/(oneCopy/archiveDays))
			}
			t.Logf("%s: bytes read ÷ a day's share, by day: %.2f", text, ratios)
			// The last two days lie in the middle of the newest backup, whose layers run from 03:00 to 03:00.
			dropped, live := ratios[:len(ratios)-2], ratios[len(ratios)-2:]
			report("the highest, without the last two days", slices.Max(dropped), 1.5)
			report("the last two days, which the cluster still has", slices.Max(live), 2.5)
		}
	})
}

// expectRecordedLoss requires that the next backup learns of a loss of events.
func (o *outage) expectRecordedLoss() {
	o.t.Helper()
	var catalog protocol.Catalog
	o.mustCall(http.MethodPost, "/v1/backup/catalog", protocol.CatalogRequest{}, &catalog)
	if catalog.Events.LostIn.Number == 0 || catalog.Events.Since.IsZero() {
		o.t.Errorf("the catalog has recorded no loss: %+v", catalog.Events)
	}
}
