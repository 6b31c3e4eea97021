package sim

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// TestRestoreKeepsTheLongerPeriod: the backup's period would delete no restored row at once, but soon.
func TestRestoreKeepsTheLongerPeriod(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := ruleStory{newCQLStory(t, 3, 3, everyday)}
		defer s.end()
		operator := newAdministrator(t, s.c)
		b := &backups{t: t, source: operator, admin: operator, target: s.outage, repo: backup.Open(objstore.Dir(t.TempDir()))}
		s.createReadings()
		created, err := b.create(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s.setRetention("ks.readings", "6h")
		s.run("INSERT INTO ks.readings (p, at) VALUES ('after the backup', %d)", time.Now().UnixMilli())
		if err := b.restore(created.Manifest); err != nil {
			t.Fatal(err)
		}
		s.passTime(3 * shortPeriod)
		s.keepsReadings(1)
		s.passTime(5 * shortPeriod)
		s.keepsReadings(0)
	})
}
