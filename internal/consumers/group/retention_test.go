package group

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestShortestRetention(t *testing.T) {
	const day = 24 * time.Hour
	rules := schema.StreamRules{{Prefix: "debug/", Days: 3}, {Prefix: "debug/pay/"}, {Prefix: "ops/", Days: 1, Suspended: true}}
	for prefix, days := range map[string]time.Duration{"": 3, "debug/web/": 3, "debug/pay/eu": 30, "ops/": 30, "shop/": 30} {
		if got := shortestRetention(30*day, rules, prefix); got != days*day {
			t.Errorf("%q: %s, want %d days", prefix, got, days)
		}
	}
}
