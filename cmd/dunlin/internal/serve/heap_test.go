package serve

import "testing"

func TestCollector(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                 string
		used, scanned, limit int64
		percent              int
	}{
		{"at the start", 0, 0, 80 * mib, percentMax},
		{"an idle node", 8 * mib, 4 * mib, 80 * mib, percentMax},
		{"garbage fills the budget", 16 * mib, 8 * mib, 80 * mib, 300},
		{"half of it is in use", 40 * mib, 20 * mib, 80 * mib, 100},
		{"more than all", 100 * mib, 80 * mib, 166 * mib, 100},
		{"more than all, a third with pointers", 100 * mib, 33 * mib, 149 * mib, 100},
		{"more than all, in buffers", 100 * mib, 5 * mib, 141 * mib, 100},
	} {
		if limit, percent := collector(80*mib, c.used, c.scanned); limit != c.limit || percent != c.percent {
			t.Errorf("%s: %d MiB and %d %%, want %d and %d", c.name, limit/mib, percent, c.limit/mib, c.percent)
		}
	}
}
