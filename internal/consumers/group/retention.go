package group

import (
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Retention returns the shortest period for which the events' table keeps any stream with a prefix; 0 if
// it keeps all for ever. A size limit counts once it has shortened the table's period.
func Retention(events *schema.Table, prefix string, now time.Time) time.Duration {
	ofTable, shortened := events.ShortenedTo(now)
	if !shortened {
		ofTable = events.Retention.Duration()
	}
	return shortestRetention(ofTable, events.StreamRules, prefix)
}

func shortestRetention(ofTable time.Duration, rules schema.StreamRules, prefix string) time.Duration {
	shortest := ofTable
	inherited := rules.For(prefix)
	for _, r := range rules {
		applies := r == inherited || strings.HasPrefix(r.Prefix, prefix)
		period := time.Duration(r.Days) * 24 * time.Hour
		if applies && r.Deletes() && (shortest == 0 || period < shortest) {
			shortest = period
		}
	}
	return shortest
}
