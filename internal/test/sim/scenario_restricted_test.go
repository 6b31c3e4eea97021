package sim

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// appenders is a protected cluster with users who may read and append, and an administrator.
type appenders struct {
	*outage
	cql     cqlClient
	secrets map[string]string
	began   time.Time
}

const (
	appenderName = "appender"
	ledgerPath   = "/v1/streams/ledger"
)

func (o *outage) withAppenders() appenders {
	o.t.Helper()
	o.logIn(0)
	added, err := o.changeUser(0, access.AddUser, appenderName,
		access.Grant{Right: access.Append, On: access.Streams("")}, access.Grant{Right: access.Read, On: access.Streams("")})
	if err == nil {
		_, err = o.node(0).Credentials.Protect(o.t.Context())
	}
	if err != nil {
		o.t.Fatal(err)
	}
	time.Sleep(10 * time.Second)
	return appenders{o, cqlClient{o.c, o.c.client(220)}, map[string]string{appenderName: added.Secret, operatorName: o.password}, time.Now()}
}

// send returns the body of a success. Headers are pairs of a name and a value.
func (a appenders) send(user string, node int, method, path string, body io.Reader, headers ...string) string {
	a.t.Helper()
	r, _ := http.NewRequestWithContext(a.t.Context(), method, fmt.Sprint("http://", netip.AddrPortFrom(a.client.nodes[node], httpPort), path), body)
	r.SetBasicAuth(user, a.secrets[user])
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := a.client.http.Do(r)
	if err != nil {
		a.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		a.t.Fatalf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return string(text)
}

func (a appenders) connect(user string) *api.Client {
	a.t.Helper()
	login := api.Login{User: user, Password: a.secrets[user], Insecure: true}
	c, err := api.New(api.Config{Nodes: []string{"http://" + netip.AddrPortFrom(a.c.machines[0].address, httpPort).String()}, HTTP: &a.client.http, Login: login})
	if err != nil {
		a.t.Fatal(err)
	}
	return c
}

func (a appenders) id(key string) string { return event.KeyID(a.began, []byte(key)).String() }

func (a appenders) line(key, data string) string {
	return fmt.Sprintf(`{"id":%q,"data":%q}`+"\n", a.id(key), data)
}

func (a appenders) append(node int, level, key, data string, headers ...string) {
	a.t.Helper()
	a.send(appenderName, node, http.MethodPost, ledgerPath+"/events?w="+level, strings.NewReader(a.line(key, data)), headers...)
}

// expect has a read, a tail and a search through a node show one text, and not another.
func (a appenders) expect(node int, shown, hidden string) {
	a.t.Helper()
	time.Sleep(15 * time.Second) // the watermark passes the appends
	for _, path := range []string{
		ledgerPath + "/tail?wait=1s&after=" + a.began.UTC().Format(time.RFC3339),
		ledgerPath + "/events?r=quorum",
		"/loki/api/v1/query_range?query=%7Bstream%3D%22ledger%22%7D%7C%3D%22" + shown + "%22&start=" + strconv.FormatInt(a.began.Add(-time.Hour).UnixNano(), 10),
	} {
		if got := a.send(appenderName, node, http.MethodGet, path, nil); !strings.Contains(strings.ReplaceAll(got, `\`, ""), `"`+shown+`"`) || strings.Contains(got, hidden) {
			a.t.Errorf("through node %d, %s should have %q and not %q: %s", node, path, shown, hidden, got)
		}
	}
}

func (a appenders) insert(statement string) error { return a.execute(appenderName, statement) }

func (a appenders) execute(user, statement string) error {
	socket, err := a.cql.host.Dial(a.t.Context(), netip.AddrPortFrom(a.c.machines[0].address, cqlPort).String())
	if err != nil {
		return err
	}
	conn, err := driver.Connect(a.t.Context(), socket, driver.Options{User: user, Password: a.secrets[user]})
	if err != nil {
		return err
	}
	defer conn.Close()
	request := driver.Query(statement)
	request.Consistency, request.Serial = wire.Quorum, wire.Serial
	_, err = conn.Do(a.t.Context(), request)
	return err
}

// TestAppendToAReplicaThatLacksTheEvent: the replica cannot know that the id is taken, and acknowledges alone.
func TestAppendToAReplicaThatLacksTheEvent(t *testing.T) {
	for name, m := range map[string]mechanisms{"anti-entropy": {antiEntropy: true}, "read repair": {readRepair: true}, "hints": {hints: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, m)
				defer o.end()
				a := o.withAppenders()
				cut, mend := o.c.blocks(append(o.c.between([]int{2}, []int{0, 1}), o.c.between([]int{0, 1}, []int{2})...))
				cut()
				a.append(0, "quorum", "k", "original")
				time.Sleep(time.Second)
				a.append(2, "one", "k", "forged")
				mend()
				time.Sleep(30 * time.Second)
				a.append(2, "all", "k", "forged") // all replicas have its ingest time, so only the version tells them apart
				a.expect(2, "original", "forged")
				time.Sleep(2 * time.Minute)
				for node := range 3 {
					if got := a.send(appenderName, node, http.MethodGet, ledgerPath+"/events?r=one", nil); !m.readRepair && !strings.Contains(got, "original") {
						t.Errorf("node %d has %s", node, got)
					}
				}
			})
		})
	}
}

// TestRestrictedAppendsAndTimestamps: an earlier timestamp does not help an append to replace an event, nor
// does a later one keep a deletion in force.
func TestRestrictedAppendsAndTimestamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		a := o.withAppenders()
		ahead := func() string { return strconv.FormatInt(time.Now().Add(4*time.Second).UnixMicro(), 10) }
		a.append(0, "quorum", "k", "original", "Dunlin-Clock", ahead())
		a.append(1, "quorum", "k", "forged")
		a.expect(2, "original", "forged")

		a.send(operatorName, 0, http.MethodDelete, ledgerPath, nil, "Dunlin-Timestamp", ahead())
		a.append(1, "quorum", "k", "again")
		a.expect(0, "again", "original")

		// A tail that has passed the event reads only newer writes, and must not take one for the event.
		passed := time.Now().UTC().Format(time.RFC3339)
		a.append(2, "quorum", "k", "forged")
		a.expect(0, "again", "forged")
		if got := a.send(appenderName, 0, http.MethodGet, ledgerPath+"/tail?wait=1s&after="+passed, nil); !strings.Contains(got, "again") {
			t.Errorf("a tail delivers %s", got)
		}
	})
}

func TestRestrictedInsertsAndConditionalAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{readRepair: true})
		defer o.end()
		a := o.withAppenders()
		insert := func(data, rest string) error {
			return a.insert(fmt.Sprintf(`INSERT INTO dunlin.events (stream, id, type, data) VALUES ('ledger', %s, null, '%q') %s`, a.id("k"), data, rest))
		}
		// The original is on one replica, which the quorum of the conditions lacks.
		cut, mend := o.c.blocks(append(o.c.between([]int{2}, []int{0, 1}), o.c.between([]int{0, 1}, []int{2})...))
		cut()
		a.append(2, "one", "k", "original")
		time.Sleep(20 * time.Second)
		a.send(appenderName, 0, http.MethodPost, ledgerPath+"/events", strings.NewReader(a.line("k", "forged")), "If-None-Match", "*")
		for rest, allowed := range map[string]bool{"": true, "IF NOT EXISTS": true, "USING TTL 1": false, "USING TIMESTAMP 1": false} {
			if err := insert("forged", rest); (err == nil) != allowed {
				t.Errorf("INSERT %s: %v", rest, err)
			}
		}
		mend()
		time.Sleep(30 * time.Second)
		a.send(appenderName, 0, http.MethodGet, ledgerPath+"/events?r=all", nil)
		a.expect(0, "original", "forged")
		if err := a.insert("SELECT * FROM dunlin.events WHERE stream = 'ledger'"); err != nil {
			t.Error(err)
		}
	})
}

// TestSealedVersions has rows with several versions in packs, in backups and in an erasure.
func TestSealedVersions(t *testing.T) {
	runLeakStory(t, 3, everyday, func(s leakStory) {
		a := s.withAppenders()
		s.api = a.connect(appenderName)
		var leaks, originals []api.Event
		for range 20 {
			leaks = append(leaks, s.leak(leakStream, 100))
			originals = append(originals, s.redacted(leaks[len(leaks)-1]))
		}
		s.append("all", originals...)
		s.append("all", leaks...) // which have no effect
		shown := s.fill(5, 100)
		s.append("all", shown...) // a retry must not outlive the erasure of its event

		// The later version is visible only through the stream's tombstone.
		a.append(0, "all", "k", "original")
		a.send(operatorName, 0, http.MethodDelete, ledgerPath, nil)
		a.append(0, "all", "k", "again")
		s.restartAll()
		time.Sleep(30 * time.Second)
		a.expect(1, "again", "original")

		s.api = a.connect(operatorName)
		s.awaitGone(s.erase(s.plan(len(shown))))
	})
}

func TestBackupOfRestrictedEvents(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		a := o.withAppenders()
		a.append(0, "all", "k", "original")
		a.append(0, "all", "k", "forged")
		if _, err := b.create(t.Context()); err != nil {
			t.Fatal(err)
		}
		second, err := b.create(t.Context())
		if err == nil {
			err = b.restore(second.Manifest)
		}
		if err != nil {
			t.Fatal(err)
		}
		if second.ReusedBytes == 0 {
			t.Error("the second backup has stored the unchanged event again")
		}
		restored := b.target.withAppenders()
		restored.began = a.began
		restored.append(0, "all", "k", "forged")
		restored.expect(0, "original", "forged")
	})
}

// TestTailGetsALateEventAfterAnotherVersion: a tail has got a later append to the same id, which loses
// once the event arrives. So that append's ingest time must not count as the event's.
func TestTailGetsALateEventAfterAnotherVersion(t *testing.T) {
	for name, m := range map[string]mechanisms{"anti-entropy": {antiEntropy: true}, "hints": {hints: true}} {
		for _, author := range []string{appenderName, operatorName} {
			t.Run(name+"/"+author, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					o := newOutage(t, 3, m)
					defer o.end()
					a := o.withAppenders()
					tail := func(after time.Time) string {
						return a.send(appenderName, 0, http.MethodGet, ledgerPath+"/tail?wait=1s&after="+after.UTC().Format(time.RFC3339), nil)
					}
					cut, mend := o.c.blocks(append(o.c.between([]int{2}, []int{0, 1}), o.c.between([]int{0, 1}, []int{2})...))
					cut()
					time.Sleep(time.Second)
					a.send(author, 2, http.MethodPost, ledgerPath+"/events?w=one", strings.NewReader(a.line("k", "original")))
					time.Sleep(time.Second)
					a.append(0, "quorum", "k", "forged")
					time.Sleep(time.Second)
					passed := time.Now()
					time.Sleep(20 * time.Second)
					if got := tail(a.began); !strings.Contains(got, "forged") {
						t.Fatalf("during the partition, a tail delivers %s", got)
					}
					mend()
					time.Sleep(3 * time.Minute)
					if got := tail(passed); !strings.Contains(got, "original") {
						t.Errorf("after the partition, the tail delivers %s", got)
					}
				})
			})
		}
	}
}

// TestTailGetsAnEventAfterALateDelete: a tail has got the deleted event in place of the next append to its id.
func TestTailGetsAnEventAfterALateDelete(t *testing.T) {
	for name, m := range map[string]mechanisms{"anti-entropy": {antiEntropy: true}, "hints": {hints: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, m)
				defer o.end()
				a := o.withAppenders()
				tail := func(after time.Time) string {
					return a.send(appenderName, 0, http.MethodGet, ledgerPath+"/tail?wait=1s&after="+after.UTC().Format(time.RFC3339), nil)
				}
				a.append(0, "all", "k", "original")
				cut, mend := o.c.blocks(append(o.c.between([]int{2}, []int{0, 1}), o.c.between([]int{0, 1}, []int{2})...))
				cut()
				time.Sleep(time.Second)
				a.send(operatorName, 2, http.MethodDelete, ledgerPath+"/events/"+a.id("k")+"?w=one", nil)
				time.Sleep(time.Second)
				a.append(0, "quorum", "k", "again")
				time.Sleep(time.Second)
				passed := time.Now()
				time.Sleep(20 * time.Second)
				if got := tail(a.began); !strings.Contains(got, "original") {
					t.Fatalf("during the partition, a tail delivers %s", got)
				}
				mend()
				time.Sleep(3 * time.Minute)
				if got := tail(passed); !strings.Contains(got, "again") {
					t.Errorf("after the partition, the tail delivers %s", got)
				}
			})
		})
	}
}

// TestErasureSparesAnEventThatAReplicaLacks: that replica has only a later append to the id, which matches.
func TestErasureSparesAnEventThatAReplicaLacks(t *testing.T) {
	for name, truncated := range map[string]bool{"the table": false, "a copy for undo": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, mechanisms{})
				defer o.end()
				a := o.withAppenders()
				cut, mend := o.c.blocks(append(o.c.between([]int{2}, []int{0, 1}), o.c.between([]int{0, 1}, []int{2})...))
				cut()
				time.Sleep(20 * time.Second)
				a.append(0, "quorum", "k", "original")
				time.Sleep(20 * time.Second)
				mend()
				time.Sleep(30 * time.Second)
				a.append(2, "all", "k", "hunter2")
				a.append(2, "all", "leak", "hunter2")
				if truncated {
					if err := a.execute(operatorName, "TRUNCATE dunlin.events"); err != nil {
						t.Fatal(err)
					}
					time.Sleep(10 * time.Second)
				}
				plan, err := a.connect(operatorName).PlanEventErasure(t.Context(), api.EventSelection{Query: `{stream="ledger"} |= "hunter2"`}, 10)
				if err != nil || len(plan.Matches) != 1 || plan.Matches[0].ID != a.id("leak") {
					t.Errorf("the search has found %+v, %v", plan.Matches, err)
				}
			})
		})
	}
}
