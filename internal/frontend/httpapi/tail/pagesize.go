package tail

import (
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A page begins where the previous page has ended, so a slice gets one page in each round trip. Only
// larger pages let a tail keep up across datacenters.
const (
	// slowPage is more than a page of Config.PageBytes takes within a datacenter.
	slowPage = 20 * time.Millisecond
	// riskyPage keeps a page of twice the size far from the two seconds after which its ranges stall.
	riskyPage = 400 * time.Millisecond
)

// nextPageBytes is the limit for the page that follows one with a limit of last bytes.
func (t *Tailer) nextPageBytes(last int, page *coordinator.ChangesPage, took time.Duration) int {
	c := &t.cfg
	switch {
	case page.Next == nil || len(page.Standing) > 0:
		return c.PageBytes
	case took > riskyPage:
		return max(c.PageBytes, last/2)
	case took >= slowPage && hasDatacenters(t.env.View()): // within one, the page has waited for a busy node
		return max(c.PageBytes, min(2*last, c.FarPageBytes))
	}
	return last
}

// hasDatacenters reports whether the members are in more than one datacenter.
func hasDatacenters(v *schema.View) bool {
	for m := range uint16(v.Ring.Members()) {
		if v.Ring.Member(m).Datacenter != v.Ring.Member(0).Datacenter {
			return true
		}
	}
	return false
}
