package single

import (
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

func TestTheLoadsOfTheReadmeExist(t *testing.T) {
	for _, name := range []string{report.SingleWrites, report.SingleReads} {
		if !slices.ContainsFunc(allLoads(), func(l load) bool { return report.SinglePrefix+l.name() == name }) {
			t.Errorf("no load is named %q", name)
		}
	}
}
