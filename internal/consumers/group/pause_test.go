package group

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func TestPauseWarnsBeforeRetentionCostsEvents(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		kept, lag, pause time.Duration
		want             string
	}{
		{0, 0, 0, ""},
		{48 * time.Hour, 0, 23 * time.Hour, ""},
		{48 * time.Hour, 2 * time.Hour, 23 * time.Hour, "from 2026-01-03T22:00:00Z"},
		{48 * time.Hour, 0, 0, "from 2026-01-04T00:00:00Z"},
		{48 * time.Hour, 49 * time.Hour, time.Minute, "at any time"},
	} {
		g := client.Group{RetentionSeconds: int64(c.kept.Seconds()), Pause: new(client.GroupPause)}
		g.Complete = now.Add(-c.lag)
		if c.pause != 0 {
			g.Pause.Until = now.Add(c.pause)
		}
		if got := PauseWarning(&g, now); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
