package undo

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/input/oldtext"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestCommandsOf05RecognizeAnUnfinishedMerge(t *testing.T) {
	v := kit.Cluster(t, kit.Members(1), 1, kit.Rows).View()
	if steps := stepsToEndMerge(v, v.Table(kit.Rows.ID)); !oldtext.MergeUnfinished(steps) {
		t.Errorf("they would repeat the advice of %q", steps)
	}
}
