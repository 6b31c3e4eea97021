package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// runsToRepair is the promise of the manual.
const runsToRepair = 7

func (u locationUser) runCQL(statements string) {
	u.t.Helper()
	u.expect(0, "", "cql", "-e", statements, "--node", u.node.host)
}

// wipePacks overwrites some backups' packs with zeros, and so damages each chunk.
func wipePacks(t *testing.T, dir, ids string) {
	t.Helper()
	packs, _ := filepath.Glob(filepath.Join(dir, ids, "packs", "*")) // the pattern is valid
	if len(packs) == 0 {
		t.Fatal("there is no pack")
	}
	for _, pack := range packs {
		if err := os.WriteFile(pack, make([]byte, len(contents(pack))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// backUpForAWeek returns the output of the runs, by exit code.
func (u locationUser) backUpForAWeek(dir string) map[int][]string {
	outputs := map[int][]string{}
	for range runsToRepair {
		u.load(5)
		code, out := cli(u.t, "backup", "create", dir, "--data-dir", u.node.dir)
		outputs[code] = append(outputs[code], out)
	}
	return outputs
}

// hasRecordedDamage reports whether the metric of DunlinBackupDamaged has a time.
func (u locationUser) hasRecordedDamage() bool {
	u.t.Helper()
	_, metrics := get(u.node.admin() + "/metrics")
	value := regexp.MustCompile(`(?m)^dunlin_backup_last_damage_seconds (\S+)$`).FindStringSubmatch(metrics)
	if value == nil {
		u.t.Fatal("the metric is missing")
	}
	return value[1] != "0"
}

func TestBackupsRepairThemselves(t *testing.T) {
	parallel(t)
	u, dir := newLocationUser(t), t.TempDir()
	u.runCQL(`CREATE TABLE dunlin.calls (port text, n int, harbour text STATIC, tags set<text>, crew map<text, int>, log list<text>, PRIMARY KEY (port, n));
		CREATE TABLE dunlin.visits (port text PRIMARY KEY, n counter)`)
	var first string
	for round := range 3 {
		u.load(100)
		u.runCQL(fmt.Sprintf(`INSERT INTO dunlin.calls (port, n, harbour, tags, crew, log) VALUES ('p%[1]d', 1, 'h', {'a', 'b'}, {'x': 1}, ['c', 'd']) USING TTL 86400;
			UPDATE dunlin.visits SET n = n + 1 WHERE port = 'p%[1]d'; UPDATE dunlin.visits SET n = n + 2 WHERE port = 'p%[1]d'`, round))
		if id := u.backUp(dir); round == 0 {
			first = id
		}
	}
	wipePacks(t, dir, "*")
	u.expect(1, "is damaged", "backup", "verify", dir, "--read", "--backup", first)

	outputs := u.backUpForAWeek(dir)
	if len(outputs[0]) != runsToRepair || !strings.Contains(fmt.Sprint(outputs), first+"/packs/000001") {
		t.Fatalf("the runs, by exit code: %v", outputs)
	}
	if u.hasRecordedDamage() {
		t.Error("repaired damage is recorded for the alert")
	}
	u.expect(0, "ok", "backup", "verify", dir, "--read")
	u.expect(0, "100   0        restored and verified", "restore", dir, "--backup", first, "--table", "dunlin.events", "--as", "dunlin.back", "--yes")
}

func TestABackupThatCannotRepairFails(t *testing.T) {
	parallel(t)
	u, dir := newLocationUser(t), t.TempDir()
	u.load(100)
	u.expect(0, "This is the first backup in "+dir, "backup", "create", dir, "--data-dir", u.node.dir)
	u.runCQL("TRUNCATE dunlin.events")
	u.backUp(dir)
	u.expect(0, "Archived the events", "backup", "prune", dir, "--keep", "0", "--keep-events", "365d")
	extract := regexp.MustCompile(`(\S+) +archived`).FindStringSubmatch(u.expect(0, "archived", "backup", "list", dir))[1]
	wipePacks(t, dir, extract)

	outputs := u.backUpForAWeek(dir)
	if len(outputs[0]) != runsToRepair-1 || len(outputs[5]) != 1 || !strings.Contains(outputs[5][0], extract+"/packs/000001 is damaged") {
		t.Fatalf("the runs, by exit code: %v", outputs)
	}
	if strings.Contains(fmt.Sprint(outputs), "first backup") {
		t.Errorf("a later backup is called the first: %v", outputs)
	}
	if !u.hasRecordedDamage() {
		t.Error("the damage is not recorded for the alert")
	}
	made := regexp.MustCompile(`Backup (\S+) is complete`).FindStringSubmatch(outputs[5][0])[1]
	u.expect(0, "ok", "backup", "verify", dir, "--read", "--backup", made)

	// This is how the manual gives such events up.
	if code, out := cli(t, "event", "erase", "--archive", dir, `{stream="no/such/stream"}`, "--drop-damaged", "--yes"); code != 0 {
		t.Fatalf("the erasure exits with %d: %s", code, out)
	}
	if outputs := u.backUpForAWeek(dir); len(outputs[0]) != runsToRepair {
		t.Errorf("after the events were given up, the runs by exit code: %v", outputs)
	}
	if !u.hasRecordedDamage() {
		t.Error("runs that found no damage have erased the time of the last damage")
	}
}

func TestABackupCreatesOnlyItsLocation(t *testing.T) {
	parallel(t)
	u, mount := newLocationUser(t), t.TempDir()
	u.expect(1, filepath.Join(mount, "backup")+" does not exist", "backup", "create", filepath.Join(mount, "backup", "dunlin"))
	if files, _ := os.ReadDir(mount); len(files) > 0 {
		t.Errorf("the command has left %v", files)
	}
	u.backUp(filepath.Join(mount, "dunlin"))
}

// tieredS3 is a bucket whose objects are in Intelligent-Tiering.
type tieredS3 struct {
	next http.Handler

	mu        sync.Mutex // guards the fields below
	archived  string     // a part of the names of the objects that S3 has archived
	packReads int
}

// newTieredS3 returns a user whose commands reach the bucket "backups".
func newTieredS3(t *testing.T) (locationUser, *tieredS3) {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	s := &tieredS3{next: gofakes3.New(backend).Server()}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	u := newLocationUser(t)
	u.env = s3Env(t, server.URL)
	return u, s
}

// archive replaces the set of archived objects.
func (s *tieredS3) archive(part string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.archived = part
}

var listedClass = regexp.MustCompile(`(<StorageClass>\w+</StorageClass>\s*)?</Contents>`)

func (s *tieredS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	cold := s.archived != "" && strings.Contains(r.URL.Path, s.archived)
	if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/packs/") {
		s.packReads++
	}
	s.mu.Unlock()
	switch {
	case r.URL.Query().Has("list-type"):
		listing := httptest.NewRecorder()
		s.next.ServeHTTP(listing, r)
		fmt.Fprint(w, listedClass.ReplaceAllString(listing.Body.String(), "<StorageClass>INTELLIGENT_TIERING</StorageClass></Contents>"))
		return
	case cold && r.Method == http.MethodGet:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>InvalidObjectState</Code></Error>")
		return
	case cold:
		w.Header().Set("X-Amz-Archive-Status", "ARCHIVE_ACCESS")
	}
	s.next.ServeHTTP(w, r)
}

func TestDailyBackupsReadNoPackOfABucket(t *testing.T) {
	parallel(t)
	const location = "s3://backups/prod"
	u, s3 := newTieredS3(t)
	u.runCQL("CREATE TABLE dunlin.small (k int PRIMARY KEY); INSERT INTO dunlin.small (k) VALUES (1)")
	u.load(100)
	first := u.backUp(location)
	for day := range runsToRepair {
		if day == 2 { // which leaves the first pack nearly empty
			u.runCQL("TRUNCATE dunlin.events")
		}
		u.backUp(location)
		u.expect(0, "", "backup", "prune", location, "--keep", "30d")
	}
	s3.archive(first + "/packs/")
	u.expect(1, first+"/packs/000001 is in a cold storage class", "backup", "verify", location)
	u.expect(0, "ok", "backup", "verify", location, "--backup", u.backUp(location))
	u.load(10)
	s3.archive(u.backUp(location) + "/packs/")
	u.expect(0, "has stored those rows again", "backup", "create", location)
	s3.mu.Lock()
	defer s3.mu.Unlock()
	if s3.packReads > 0 {
		t.Errorf("packs were read %d times", s3.packReads)
	}
}

func TestAColdBackupIsNotCalledDamaged(t *testing.T) {
	parallel(t)
	const location = "s3://backups/prod"
	u, s3 := newTieredS3(t)
	u.load(10)
	first := u.backUp(location)
	u.backUp(location)
	s3.archive(first + "/manifest.json")
	out := u.expect(1, first+"  cold", "backup", "list", location) +
		u.expect(1, "cold storage class", "backup", "verify", location) +
		u.expect(1, "cold storage class", "restore", location, "--backup", first, "--dry-run") +
		u.expect(0, first+"  kept: in a cold storage class", "backup", "prune", location, "--keep", "0") +
		u.expect(1, "cold storage class", "backup", "prune", location, "--keep", "0", "--keep-events", "365d")
	if strings.Contains(out, "damaged") || strings.Contains(out, "intact copy") {
		t.Error(out)
	}
}
