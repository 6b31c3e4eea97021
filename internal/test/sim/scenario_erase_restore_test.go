package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/backup/restore"
)

// restoreStory backs up a cluster's events, and restores them into the same cluster.
type restoreStory struct {
	remainsStory
	repo    *backup.Repository
	cluster *interceptedCluster
}

// interceptedCluster acts once, before the next request to a route.
type interceptedCluster struct {
	*remote.Cluster
	route string
	once  chan func() error
}

func (c *interceptedCluster) Post(ctx context.Context, path, contentType string, body []byte) ([]byte, error) {
	if strings.HasPrefix(path, c.route) {
		select {
		case act := <-c.once:
			if err := act(); err != nil {
				return nil, err
			}
		default:
		}
	}
	return c.Cluster.Post(ctx, path, contentType, body)
}

func (s restoreStory) before(route string, act func() error) {
	s.cluster.route = route
	s.cluster.once <- act
}

func newRestoreStory(s remainsStory) (_ restoreStory, end func()) {
	admin := administrator{c: s.c, client: s.client, login: s.admin}
	cluster, err := admin.connect(s.t.Context())
	s.check(err)
	intercepted := &interceptedCluster{Cluster: cluster, once: make(chan func() error, 1)}
	return restoreStory{s, backup.Open(objstore.Dir(s.t.TempDir())), intercepted}, cluster.Close
}

func (s restoreStory) backUp() *backup.Manifest {
	s.t.Helper()
	made, err := create.Create(s.t.Context(), s.cluster.Cluster, s.repo, create.Options{})
	s.check(err)
	return made.Manifest
}

func (s restoreStory) tryRestore(m *backup.Manifest, as string) (*restore.Report, error) {
	options := restore.Options{Tables: []string{backup.EventsTable}, As: as, Replace: true}
	planned, err := restore.Prepare(s.t.Context(), s.repo, m, s.cluster, options)
	if err != nil {
		return nil, err
	}
	return planned.Run(s.t.Context())
}

func (s restoreStory) restore(m *backup.Manifest, as string) *restore.Report {
	s.t.Helper()
	report, err := s.tryRestore(m, as)
	s.check(err)
	return report
}

func (s restoreStory) requireState(at int64, want string) {
	s.t.Helper()
	all, err := s.api.Erasures(s.t.Context(), api.ErasureFilter{At: at})
	if err != nil || len(all) != 1 || all[0].State != want {
		s.t.Fatalf("the list has %+v, %v, want the state %s", all, err, want)
	}
}

func (s letterStory) eraseAda(byPrefix bool) int64 {
	if !byPrefix {
		at, err := s.api.EraseStream(s.t.Context(), "shop/ada", "")
		s.check(err)
		return at
	}
	plan, err := s.api.PlanErasure(s.t.Context(), "shop/a")
	s.check(err)
	s.check(s.api.ErasePrefix(s.t.Context(), plan, ""))
	return plan.At
}

func (s letterStory) requireNoPassword() {
	s.t.Helper()
	for _, stream := range []string{"shop/ada", "failed/1", "nested", "dunlin/refused"} {
		if left := fmt.Sprint(s.texts(stream)); strings.Contains(left, s.password) {
			s.t.Fatalf("%s has the password again: %.200s", stream, left)
		}
	}
	if len(s.texts("shop/bob")) != 1 {
		s.t.Fatal("another stream has lost its event")
	}
}

func TestRestoreLeavesOutErasedStreams(t *testing.T) {
	inBubble(t, func(*testing.T) {})
	for name, byPrefix := range map[string]bool{"a stream": false, "a prefix": true} {
		t.Run(name, func(t *testing.T) {
			runLetterStory(t, 1, func(s letterStory) {
				r, end := newRestoreStory(s.remainsStory)
				defer end()
				older := r.backUp()
				at := s.eraseAda(byPrefix)
				s.awaitErasure(customer{kind: s.password}, s.listed(at))
				s.append("all", api.Event{Stream: "shop/ada", Data: []byte(`"later"`)})
				newer := r.backUp()

				for _, as := range []string{"dunlin.then", ""} {
					// These are two events, three of a large letter, a letter, that letter's own, and a refused record.
					if report := r.restore(older, as); report.Tables[0].Erased != 8 {
						t.Errorf("as %q: the report is %+v", as, report)
					}
				}
				s.requireNoPassword()
				r.restore(newer, "")
				if left := s.texts("shop/ada"); len(left) != 1 {
					t.Errorf("the stream has %.200q, want the event from after the erasure", left)
				}
				r.requireState(at, api.ErasureErased)
				if finds := s.search(0, s.password); len(finds) > 0 {
					t.Errorf("files have the password again: %v", finds)
				}
			})
		})
	}
}

// TestRestoreLeavesOutWhatIsErasedMeanwhile erases a stream whose rows the restore has sent already.
func TestRestoreLeavesOutWhatIsErasedMeanwhile(t *testing.T) {
	inBubble(t, func(*testing.T) {})
	for name, interruption := range map[string]error{"during one run": nil, "before it resumes": errors.New("interrupted")} {
		t.Run(name, func(t *testing.T) {
			runLetterStory(t, 3, func(s letterStory) {
				r, end := newRestoreStory(s.remainsStory)
				defer end()
				saved := r.backUp()
				var at int64
				r.before(protocol.ChecksumPath, func() error {
					at = s.eraseAda(interruption != nil)
					return interruption
				})
				if _, err := r.tryRestore(saved, ""); !errors.Is(err, interruption) {
					t.Fatal(err)
				}
				if interruption != nil {
					r.restore(saved, "")
				}
				s.requireNoPassword()
				s.awaitErasure(customer{kind: s.password}, s.listed(at))
			})
		})
	}
}

func TestRestoreNamesTheErasuresThatItUndoes(t *testing.T) {
	inBubble(t, func(*testing.T) {})
	runLeakStory(t, 1, everyday, func(s leakStory) {
		r, end := newRestoreStory(s.remainsStory)
		defer end()
		s.fill(2, 0)
		older := r.backUp()
		plan := s.plan(2)
		s.awaitErasure(customer{kind: s.password}, s.erase(plan))
		newer := r.backUp()

		if notes := r.restore(newer, "").Notes; strings.Contains(fmt.Sprint(notes), "erasure") {
			t.Errorf("a backup from after the erasure gets the notes %q", notes)
		}
		r.requireState(plan.Began, api.ErasureErased)

		older.Started = older.Started.Add(-8 * 24 * time.Hour)
		notes := fmt.Sprint(r.restore(older, "dunlin.then").Notes)
		if !strings.Contains(notes, fmt.Sprint("incomplete: ", plan.Began)) || !strings.Contains(notes, "older than the list") {
			t.Errorf("the notes are %s", notes)
		}
		r.requireState(plan.Began, api.ErasureIncomplete)
	})
}

// TestErasureThatARestoreHasMissedIsIncomplete begins one after the command's last look at the list.
func TestErasureThatARestoreHasMissedIsIncomplete(t *testing.T) {
	inBubble(t, func(*testing.T) {})
	runLeakStory(t, 1, everyday, func(s leakStory) {
		r, end := newRestoreStory(s.remainsStory)
		defer end()
		s.fill(2, 0)
		saved := r.backUp()
		var at int64
		r.before(protocol.FinishPath, func() (err error) {
			at, err = s.api.EraseStream(t.Context(), leakStream, "")
			return err
		})
		notes := fmt.Sprint(r.restore(saved, "").Notes)
		all, err := s.api.Erasures(t.Context(), api.ErasureFilter{At: at})
		if err != nil || !all[0].Restored || !strings.Contains(notes, fmt.Sprint(at)) {
			t.Errorf("the list has %+v, %v, and the notes are %s", all, err, notes)
		}
	})
}
