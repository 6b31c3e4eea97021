package health

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func TestQuarantinedRangesAreGroupedByCause(t *testing.T) {
	at := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	var out strings.Builder
	printQuarantine(&out, []admin.Quarantined{
		{Range: 1, Phase: "checking", Reason: "damaged log", Since: at.Add(time.Hour)},
		{Range: 2, Phase: "filling", Reason: "damaged log", Since: at},
		{Range: 3, Phase: "checking", Reason: "damaged log", Since: at},
		{Range: 4, Phase: "checking", Reason: "damaged block", Since: at},
	})
	want := `2 ranges are in quarantine (checking) since 2026-03-14T06:00:00Z: damaged log
range 2 is in quarantine (filling) since 2026-03-14T06:00:00Z: damaged log
range 4 is in quarantine (checking) since 2026-03-14T06:00:00Z: damaged block
`
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}
