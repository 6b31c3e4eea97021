package datadir

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// The fixtures are four directories that a release has written, and what it serves from them.
// scripts/compat/freeze.sh makes them, and package e2e restores them.
func TestValuesOfReleases(t *testing.T) {
	for _, release := range []string{"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8"} {
		t.Run(release, func(t *testing.T) {
			root := t.TempDir()
			fixture, err := os.Open("testdata/" + release + ".tar.gz") // here, so that Go's test cache sees the file
			if err != nil {
				t.Fatal(err)
			}
			defer fixture.Close()
			tar := exec.Command("tar", "-xzf", "-", "-C", root)
			tar.Stdin = fixture
			if out, err := tar.CombinedOutput(); err != nil {
				t.Fatalf("tar: %v\n%s", err, out)
			}
			paths, _ := filepath.Glob(filepath.Join(root, "n?"))
			opts := eachQuorum()
			opts.Now = time.Now()
			r, err := tryOpenPaths(t, opts, paths...)
			if err != nil {
				t.Fatal(err)
			}
			got, want := r.values(), servedValues(t, root)
			if len(want) < 50 || len(got) != len(want) {
				t.Errorf("%d values, and the release serves %d", len(got), len(want))
			}
			for key, value := range want {
				if got[key] != value {
					t.Errorf("%s is %q, and the release serves %q", key, got[key], value)
				}
			}
			events := r.catalog().Table("dunlin.events")
			if events.Retention.Duration() != 365*24*time.Hour || events.ReadRepair != schema.RepairAsync {
				t.Errorf("the settings of dunlin.events are lost: %+v", events)
			}
		})
	}
}

// values returns the Content-Type and the data of each key.
func (r *reader) values() map[string]string {
	all := map[string]string{}
	err := r.Scan(r.tb.Context(), schema.KVTable, segment.Span{}, func(key segment.Key, row *record.Row) bool {
		at, _ := key.Parse()
		names, _ := record.DecodeCompositeKey(at.Partition)
		contentType, data, err := rows.Value(row)
		if err != nil {
			r.tb.Errorf("%s: %v", names, err)
		}
		if contentType == "" {
			contentType = "application/octet-stream"
		}
		all[string(names[1])] = contentType + " " + string(data)
		return true
	})
	if err != nil {
		r.tb.Fatal(err)
	}
	return all
}

func servedValues(t *testing.T, root string) map[string]string {
	var served map[string]struct {
		Status      int
		ContentType string `json:"content_type"`
		Body        []byte
	}
	text, err := os.ReadFile(filepath.Join(root, "served.json"))
	if err == nil {
		err = json.Unmarshal(text, &served)
	}
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for path, response := range served {
		if key, ok := strings.CutPrefix(path, "/v1/kv/b/"); ok && response.Status == 200 {
			all[key] = response.ContentType + " " + string(response.Body)
		}
	}
	return all
}

// newDisk1 makes a directory of format 1, for states that the fixture does not have.
func newDisk1(t *testing.T, c kit.Catalog, node int) *disk {
	d := newDisk(t, c, node)
	text, err := json.Marshal(map[string]any{
		"format": 2, "cluster": c.Cluster, "name": "old", "version": c.Version.Number, "layout": c.Layout, "schema": c.Schema,
	})
	d.must(err)
	text = []byte(strings.Replace(string(text), `"next":`, `"target":`, 1))
	d.must(d.engine.Meta().SetAll(map[string][]byte{"storage/format": {1}, "catalog/document": text}))
	return d
}

func TestFormat1DuringAJoin(t *testing.T) {
	flipped := kit.Cluster(t, kit.Members(1), 1, kit.Rows).Announce(ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(2)}}).Advance().Advance()
	view := flipped.View()
	moved := partitionWhere(func(r token.RangeID) bool { return slices.Contains(view.Ring.Replicas(0, r), 1) })
	disks := []*disk{newDisk1(t, flipped, 1), newDisk1(t, flipped, 2)}
	disks[1].write(kit.Rows.Entry(moved, 1, 1, "new owner"))
	open(t, eachQuorum(), disks...).expect(kit.Rows.ID, "new owner")
}

func TestFormat1HorizonAndQuarantine(t *testing.T) {
	c := kit.Cluster(t, kit.Members(2), 2, kit.Rows)
	p := partitionWhere(func(r token.RangeID) bool { return r == 7 })
	disks := []*disk{newDisk1(t, c, 1), newDisk1(t, c, 2), newDisk1(t, c, 1)}
	horizons := append([]byte{1}, make([]byte, 8*token.Ranges)...)
	binary.BigEndian.PutUint64(horizons[1+8*7:], 200)
	disks[1].must(disks[1].engine.Meta().Set("antientropy/points/dunlin", horizons))
	disks[2].must(disks[2].engine.Meta().Set("replica/quarantine", []byte(`[{"range":7,"reason":"checksum"}]`)))
	disks[2].write(kit.Rows.Entry(p, 1, 1, "doubtful"))

	_, err := tryOpen(t, eachQuorum(), disks[:2]...)
	expectError(t, err, "deleted rows could come back")

	r := open(t, levelOne(), disks[1:]...)
	r.expect(kit.Rows.ID)
	r.expectWarning("quarantine")
}
