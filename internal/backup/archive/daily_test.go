package archive

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// dailyLoad is a cluster that keeps some windows of a day, and is backed up at 03:00.
type dailyLoad struct {
	*cluster
	windows, eventsPerDay int
	lateShare             float64 // of the events, which may be of any window
	logs                  eventgen.Logs

	draw *rand.Rand
	next int64
}

func newDailyLoad(t testing.TB, windows, streams, eventsPerDay int, lateShare float64) *dailyLoad {
	return &dailyLoad{
		cluster: newCluster(t), windows: windows, eventsPerDay: eventsPerDay, lateShare: lateShare,
		logs: eventgen.Logs{Seed: 1, Streams: streams, Run: 1}, draw: rand.New(rand.NewPCG(1, 2)),
	}
}

func (d *dailyLoad) passDay() {
	for range d.eventsPerDay {
		d.now = d.now.Add(day / time.Duration(d.eventsPerDay))
		at := d.now
		if d.draw.Float64() < d.lateShare {
			at = at.Add(-time.Duration(d.draw.Int64N(int64(d.windows) * int64(day))))
		}
		e := round.Event{ID: event.LineID(at, uint32(d.next), 0), Stream: eventgen.AppendStreamName(nil, d.logs.Stream(d.next))}
		e.Data, _ = d.logs.AppendData(nil, d.next)
		d.put(e)
		if at != d.now {
			d.written[e.ID] = d.now
		}
		d.next++
	}
	d.retireBefore(d.now.Add(-time.Duration(d.windows) * day))
}

// round returns what the day's backup has stored, and the size of its chunks.
func (d *dailyLoad) round(o create.Options) (stored, copyBytes int64) {
	d.passDay()
	made := d.create(o)
	rows, copyBytes := made.Totals()
	if rows != int64(len(d.rows)) {
		d.t.Fatalf("the backup has %d of %d events", rows, len(d.rows))
	}
	_, err := d.repo().Prune(d.t.Context(), backup.PruneOptions{Now: d.now})
	must(d.t, err)
	return made.StoredBytes, copyBytes
}

func (d *dailyLoad) shares(rounds int) (shares []float64) {
	for range rounds {
		stored, copyBytes := d.round(create.Options{})
		shares = append(shares, float64(stored)/float64(copyBytes))
	}
	return shares
}

// fill makes the backups begin on a full cluster.
func (d *dailyLoad) fill() {
	for range d.windows {
		d.passDay()
	}
}

func TestADailyBackupStoresAboutADay(t *testing.T) {
	const most = 0.3
	for _, c := range []struct {
		name    string
		streams int
		late    float64
		upset   func(*dailyLoad)
		grace   int // backups after the upset that may store more
	}{
		{"after a full backup", 200, 0, func(d *dailyLoad) { d.round(create.Options{Full: true}) }, 0},
		{"with late events", 200, 0.01, func(*dailyLoad) {}, 0},
		{"with few streams", 3, 0.002, func(*dailyLoad) {}, 0},
		{"after release 0.6", 200, 0.002, func(d *dailyLoad) {
			d.uncut = true
			d.round(create.Options{Full: true})
			if shares := d.shares(2); slices.Min(shares) < 0.9 {
				t.Errorf("layers that are not cut cost only %.2f", shares)
			}
			d.uncut = false
		}, 1},
		{"after segments have split", 200, 0.002, func(d *dailyLoad) { d.segmentSize /= 6 }, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDailyLoad(t, 7, c.streams, 1000, c.late)
			d.segmentSize = 1 << 20
			d.fill()
			d.shares(1)
			c.upset(d)
			if shares := d.shares(9); slices.Max(shares[c.grace:]) > most {
				t.Errorf("the backups have stored %.2f of a copy", shares)
			}
		})
	}
}

// TestLayersStayFew: with more than segment.MaxLayers, the next backup would reuse nothing.
func TestLayersStayFew(t *testing.T) {
	for _, windows := range []int{30, 100} {
		d := newDailyLoad(t, windows, 20, 3000/windows, 0.02)
		d.segmentSize = segment.DefaultSize
		d.fill()
		rounds := 70
		if testing.Short() {
			rounds = 25
		}
		if shares := d.shares(rounds); slices.Max(shares[1:]) > 0.35 {
			t.Errorf("with %d windows, the backups have stored %.2f of a copy", windows, shares)
		}
	}
}

// BenchmarkDailyBackups prints what each of 60 daily backups stores, with seven windows and segments of the
// default size. The first has a full cluster, the 21st is --full, and from the 41st on the load is five times
// as high, which splits the segments. "uncut" makes layers as release 0.6 does.
func BenchmarkDailyBackups(b *testing.B) {
	for _, c := range []struct {
		streams int
		late    float64
		uncut   bool
	}{{1000, 0, false}, {1000, 0.002, false}, {4, 0.002, false}, {1000, 0.002, true}} {
		b.Run(fmt.Sprintf("streams=%d/late=%v/uncut=%v", c.streams, c.late, c.uncut), func(b *testing.B) {
			var shares []float64
			var steadyBytes int64
			for b.Loop() {
				d := newDailyLoad(b, 7, c.streams, 3000, c.late)
				d.segmentSize, d.uncut = segment.DefaultSize, c.uncut
				d.fill()
				shares, steadyBytes = nil, 0
				for round := 1; round <= 60; round++ {
					if round == 41 {
						d.eventsPerDay *= 5
					}
					stored, copyBytes := d.round(create.Options{Full: round == 21})
					shares = append(shares, float64(stored)/float64(copyBytes))
					if 30 < round && round <= 40 {
						steadyBytes += stored
					}
					fmt.Printf("backup %2d: stored %8d of %8d bytes: %.2f\n", round, stored, copyBytes, shares[round-1])
				}
			}
			b.ReportMetric(slices.Max(slices.Concat(shares[1:20], shares[21:40], shares[47:])), "highest-share")
			b.ReportMetric(float64(steadyBytes)/(10*3000), "stored-B/event")
		})
	}
}
