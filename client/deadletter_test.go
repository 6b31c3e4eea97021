package client

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/test/vectors"
)

func TestLetterVectors(t *testing.T) {
	vectors.Run(t, "../sdk/vectors/letters.json", map[string]vectors.Kind{
		"hops":  vectors.Of(hopsOrStall),
		"picks": vectors.Of(pickedLetters),
	})
}

func hopsOrStall(_ *testing.T, failed Event) any {
	if hopsOf(&failed) > hopsMax {
		return "stalls"
	}
	return hopsOf(&failed)
}

func pickedLetters(_ *testing.T, given struct {
	Events []Event
	Error  string
	Again  bool
}) any {
	p := letterPicker{group: "g", options: ReplayOptions{Error: given.Error, Again: given.Again}, replayed: map[string]bool{}}
	for _, ev := range given.Events {
		p.add(&ev)
	}
	letters, done := p.pick()
	var ids [][]string
	for _, l := range letters {
		ids = append(ids, append(l.older, l.ID))
	}
	return map[string]any{"letters": ids, "done": done}
}
