package replica

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/ring/token"
)

func TestDeletionTimesTellPrefixesApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var times deletionTimes
		started := time.Now()
		time.Sleep(time.Hour)
		long := "long/" + strings.Repeat("x", 2*prefixBytesMax)
		streams := []string{"tenant/a/orders", long}
		for i := range 100_000 {
			streams = append(streams, fmt.Sprint("tenant/a/sessions/", i))
		}
		for _, name := range streams {
			times.note([]deletedStream{{token.Of([]byte(name)).Range(), []byte(name)}}, started, time.Now().Add(5*time.Second))
		}
		times.note([]deletedStream{{0, []byte("tenant/a/orders")}}, started, time.Time{}) // lowers no time
		time.Sleep(time.Minute)
		for want, prefixes := range map[time.Duration][]string{
			55 * time.Second:        {"", "t", "tenant/a/", "tenant/a/orders", "tenant/a/sessions/99999", long},
			time.Hour + time.Minute: {"logs/", "tenant/b/", "tenant/a/logs/", "tenant/a/orders/eu", "long/y"},
		} {
			for _, prefix := range prefixes {
				if got := times.age(token.AllRanges(), []byte(prefix), started); got != want {
					t.Errorf("the last deletion in %q is %v old, want %v", prefix, got, want)
				}
			}
		}
	})
}
