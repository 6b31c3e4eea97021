package erasures

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

type fakeMeta struct {
	values map[string][]byte
	err    error

	checkpoints int
}

func (m *fakeMeta) Get(key string) ([]byte, bool, error) { return m.values[key], true, nil }

func (m *fakeMeta) SetAll(values map[string][]byte) error {
	if m.err == nil {
		maps.Copy(m.values, values)
	}
	return m.err
}

func (m *fakeMeta) SetAfterRows(string, []byte) error {
	m.checkpoints++
	return m.err
}

func TestOnlyAnErasureByAQueryNeedsACheckpoint(t *testing.T) {
	for subject, want := range map[Subject]int{{At: 1}: 1, {At: 1, Stream: "s"}: 0} {
		meta := &fakeMeta{values: map[string][]byte{}}
		j, err := openJournal(meta)
		if err != nil {
			t.Fatal(err)
		}
		j.merge(Record{Subject: subject})
		if err := j.sync(t.Context()); err != nil || meta.checkpoints != want {
			t.Errorf("%+v is stored after %d checkpoints, want %d: %v", subject, meta.checkpoints, want, err)
		}
	}
}

func reopened(t *testing.T, meta Meta) []Record {
	t.Helper()
	j, err := openJournal(meta)
	if err != nil {
		t.Fatal(err)
	}
	all, _ := j.list(func(*Record) bool { return true })
	return all
}

// TestJournalsAgree: members get the versions of records in any order, and their disks fail at times.
func TestJournalsAgree(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	var versions []Record
	for range 300 {
		versions = append(versions, Record{
			Subject:   Subject{Stream: fmt.Sprintf("\n\"%d", draw.IntN(80)), At: 1},
			Submitted: hlc.Timestamp(draw.IntN(9)), Deleted: hlc.Timestamp(draw.IntN(9)), Ended: hlc.Timestamp(draw.IntN(5) / 4),
			Unsearched: draw.IntN(4) == 0, Checked: draw.IntN(4) == 0,
		})
	}
	var results [2][]Record
	for i := range results {
		meta := &fakeMeta{values: map[string][]byte{}}
		j, _ := openJournal(meta)
		draw.Shuffle(len(versions), func(a, b int) { versions[a], versions[b] = versions[b], versions[a] })
		for _, r := range versions {
			j.merge(r)
			meta.err = []error{nil, errors.New("the disk is full")}[draw.IntN(2)]
			if err := j.sync(t.Context()); err != nil && meta.err == nil {
				t.Fatal(err)
			}
		}
		meta.err = nil
		if err := j.sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		results[i] = reopened(t, meta)

		j.expire(hlc.FromTime(time.Unix(1, 0).Add(keptFor)))
		running := slices.DeleteFunc(slices.Clone(results[i]), func(r Record) bool { return r.Ended != 0 })
		if err := j.sync(t.Context()); err != nil || !reflect.DeepEqual(reopened(t, meta), running) {
			t.Errorf("after a week, other records are stored than the running ones: %v", err)
		}
	}
	if len(results[0]) < 50 || !reflect.DeepEqual(results[0], results[1]) {
		t.Errorf("the members have stored\n%v and\n%v", results[0], results[1])
	}
}
