package rows

import (
	"fmt"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// TestLinesOfOneInstantAreTheirOwn: programs that send a line a request, with times in
// seconds, have many events of one instant.
func TestLinesOfOneInstantAreTheirOwn(t *testing.T) {
	at, seen := time.Unix(1_700_000_000, 0), map[event.ID]string{}
	for i := range 300_000 {
		text := fmt.Sprintf(`{"time":1700000000,"data":%d}`, i)
		ev := event.Event{Time: at, HasTime: true}
		NewLines("10.0.0.1").Identify(&ev, 1, []byte(text))
		if other, known := seen[ev.ID]; known {
			t.Fatalf("%s and %s have one id", text, other)
		}
		seen[ev.ID] = text
	}
}
