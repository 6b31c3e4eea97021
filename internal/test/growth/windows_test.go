package growth_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/growth"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	day = 24 * time.Hour

	// All streams lie in a few token ranges, which are thus as crowded as in a store 256 times as large.
	yearRanges = 4
	// So many streams have events on every day, and as many others on each single day.
	yearStreams = 50
	dailyEvents = 5 // of a stream
)

// BenchmarkYearOfWindows stores the same year of events in 53 and in 365 windows, and reports the CPU of
// reads and backups. A "steady" stream has events on every day, and a "brief" stream on one day. So the
// other windows are empty for a brief stream, whose costs should not depend on the width.
func BenchmarkYearOfWindows(b *testing.B) {
	for _, days := range []time.Duration{7, 1} {
		b.Run(fmt.Sprintf("%dd", days), func(b *testing.B) {
			y := &year{cluster: newCluster(b, 1, func(c *node.Config) { c.EventsWindow = days * day }), draw: rand.New(rand.NewPCG(1, 2))}
			y.load()
			y.measureReads("steady", y.steady[0], 365*dailyEvents)
			y.measureReads("brief", y.brief, dailyEvents)
			y.report("live-tail", 10, followers(y.cluster, 1))
			y.measureBackups()
			b.ReportMetric(0, "ns/op")
		})
	}
}

// year is a node with a year of events.
type year struct {
	*cluster
	draw   *rand.Rand
	steady []string
	brief  string // a stream from the middle of the year
}

func (y *year) report(name string, runs int, job func()) {
	y.b.ReportMetric(growth.Cost(runs, job).Seconds()*1000, name+"-ms")
}

func (y *year) newStreams() (names []string) {
	for len(names) < yearStreams {
		name := fmt.Sprintf("pod-%x", y.draw.Uint64())
		if token.Of([]byte(name)).Range() < yearRanges {
			names = append(names, name)
		}
	}
	return names
}

// appendDay writes the events of a day, and returns a brief stream of that day.
func (y *year) appendDay(at time.Time) string {
	brief := y.newStreams()
	var body strings.Builder
	for _, stream := range slices.Concat(y.steady, brief) {
		for range dailyEvents {
			fmt.Fprintf(&body, `{"stream":%q,"type":"logged","time":%q,"data":{"message":"the request was served","path":"/orders/%d","trace":"%x"}}`+"\n",
				stream, at.Format(time.RFC3339), y.draw.IntN(1e6), y.draw.Uint64())
		}
	}
	y.post("/v1/events", lines, body.String())()
	return brief[0]
}

// load writes the year up to yesterday, and waits until the node has sealed and merged the events.
func (y *year) load() {
	y.steady = y.newStreams()
	for age := 365 * day; age > 0; age -= day {
		brief := y.appendDay(time.Now().Add(-age))
		if age == 180*day {
			y.brief = brief
		}
	}
	awaitIdle()
}

// awaitIdle polls the process's CPU time, since a node has no signal for the end of its merges.
func awaitIdle() {
	const period = 12 * time.Second // a store seals its last rows after ten idle seconds
	poll := time.NewTicker(period)
	defer poll.Stop()
	for busy := true; busy; {
		busy = growth.Cost(1, func() { <-poll.C }) > period/20
	}
}

func (y *year) measureReads(kind, stream string, events int) {
	path := "/v1/streams/" + stream
	y.report(kind+"-newest-page", 200, y.read(path+"/events?order=desc&limit=100", min(events, 100)))
	y.report(kind+"-history", 30, y.read(path+"/events?limit=10000", events))
	y.report(kind+"-tail-from-start", 10, y.read(path+"/tail?after=2000-01-01T00:00:00Z", events))
}

// read is the job of reading a response until so many events have come.
func (y *year) read(path string, events int) func() {
	return func() {
		request, err := http.NewRequestWithContext(y.b.Context(), http.MethodGet, "http://10.0.0.1:7480"+path, nil)
		y.check(err)
		response, err := y.http.Do(request)
		y.check(err)
		defer response.Body.Close()
		body := bufio.NewReader(response.Body)
		for found := 0; found < events; {
			line, err := body.ReadString('\n')
			found += strings.Count(line, `"logged"`)
			if err != nil && found < events {
				y.b.Fatalf("%s: %s with %d of %d events: %v", path, response.Status, found, events, err)
			}
		}
	}
}

func (y *year) measureBackups() {
	ctx := y.b.Context()
	user := access.Change{Kind: access.AddUser, Name: "backup", Grants: []access.Grant{access.Administer()}}
	added, err := y.first.Credentials.ChangeUser(ctx, client.UserChange{Change: user})
	y.check(err)
	login := client.Login{User: user.Name, Password: added.Secret, Insecure: true}
	source, err := remote.Connect(ctx, remote.Config{URLs: []string{"http://10.0.0.1:7483"}, Login: login, Transport: y.http.Transport})
	y.check(err)
	defer source.Close()
	repo := backup.Open(objstore.Dir(y.b.TempDir()))
	var made *create.Result
	backUp := func() {
		made, err = create.Create(ctx, source, repo, create.Options{})
		y.check(err)
	}
	y.report("first-backup", 1, backUp)
	y.appendDay(time.Now())
	y.report("daily-backup", 1, backUp)
	y.b.ReportMetric(float64(made.Summary().Rows-made.SkippedRows), "daily-backup-rows-read")
}
