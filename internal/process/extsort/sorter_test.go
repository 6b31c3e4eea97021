package extsort

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// memoryFile is a File that a test can look into.
type memoryFile struct {
	data   []byte
	read   int
	closed bool
}

func (f *memoryFile) Write(b []byte) (int, error) {
	f.data = append(f.data, b...)
	return len(b), nil
}

func (f *memoryFile) ReadAt(b []byte, offset int64) (int, error) {
	f.read += len(b)
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

func (f *memoryFile) Close() error {
	f.closed = true
	return nil
}

func spaceOf(f *memoryFile, limit, room int64) *Space {
	return NewSpace(func() (File, error) { return f, nil }, limit, func() int64 { return room - int64(len(f.data)) })
}

func unlimited(f *memoryFile) *Space { return spaceOf(f, math.MaxInt64, math.MaxInt64) }

func keyOf(n int) []byte { return fmt.Appendf(nil, "%06d", n) }

// fill adds the keys below count out of order, in records of 100 bytes.
func fill(s *Sorter, count int) error {
	for i := range count {
		if err := s.Add(keyOf(i*7919%count), make([]byte, 94)); err != nil {
			return err
		}
	}
	return nil
}

func collect(s *Sorter, after []byte) (all []Record, err error) {
	for r, err := range s.After(after) {
		if err != nil {
			return all, err
		}
		all = append(all, r)
	}
	return all, nil
}

func TestRecordsComeInOrderAfterAnyKey(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		memory, sign := rapid.IntRange(1, 200_000).Draw(t, "memory"), rapid.SampledFrom([]int{1, -1}).Draw(t, "sign")
		compare := func(a, b []byte) int { return sign * bytes.Compare(a, b) }
		s := unlimited(&memoryFile{}).NewSorter(memory, compare)
		var all []Record
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, 99), 0, 200).Draw(t, "keys") {
			r := Record{Key: keyOf(n), Value: bytes.Repeat([]byte{byte(n)}, []int{0, 5, 3000, 20_000}[n%4])}
			if err := s.Add(r.Key, r.Value); err != nil || s.MemoryBytes() >= memory {
				t.Fatalf("%d bytes are in memory: %v", s.MemoryBytes(), err)
			}
			all = append(all, r)
		}
		slices.SortFunc(all, func(a, b Record) int { return compare(a.Key, b.Key) })
		for _, after := range [][]byte{nil, keyOf(rapid.IntRange(0, 99).Draw(t, "after")), nil} {
			want := slices.DeleteFunc(slices.Clone(all), func(r Record) bool { return after != nil && compare(r.Key, after) <= 0 })
			got, err := collect(s, after)
			same := func(a, b Record) bool { return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) }
			if err != nil || !slices.EqualFunc(got, want, same) {
				t.Fatalf("after %q: %d records and error %v, want %d", after, len(got), err, len(want))
			}
		}
	})
}

func TestAMergeTakesFarLessMemoryThanItsFile(t *testing.T) {
	mergeOf := func(records int) int {
		f := &memoryFile{}
		s := unlimited(f).NewSorter(32<<10, bytes.Compare)
		if err := errors.Join(fill(s, records), s.Flush()); err != nil {
			t.Fatal(err)
		}
		m, err := s.newMerge(nil)
		most := 0
		for err == nil && m.Len() > 0 {
			_, err = m.next()
			waiting := 0
			for _, c := range m.cursors {
				waiting += len(c.records) * (100 + recordOverhead)
			}
			most = max(most, waiting)
		}
		if err != nil || most > s.MergeBytes() || most < s.MergeBytes()/2 {
			t.Errorf("a merge has held %d bytes, and MergeBytes is %d: %v", most, s.MergeBytes(), err)
		}
		return s.MergeBytes()
	}
	if small, large := mergeOf(25_000), mergeOf(200_000); large > 3*small {
		t.Errorf("eight times the records take %d bytes in place of %d", large, small)
	}
}

func TestSeekReadsLittleAndKeyAtDivides(t *testing.T) {
	f := &memoryFile{}
	s := unlimited(f).NewSorter(1<<20, bytes.Compare)
	if err := errors.Join(fill(s, 20_000), s.Flush()); err != nil {
		t.Fatal(err)
	}
	if got, err := collect(s, keyOf(19_989)); len(got) != 10 || err != nil || f.read > 2*len(s.runs)*blockBytes {
		t.Errorf("%d records from %d bytes of %d runs: %v", len(got), f.read, len(s.runs), err)
	}
	if key := s.KeyAt(s.Bytes() / 4); bytes.Compare(key, keyOf(4400)) < 0 || bytes.Compare(key, keyOf(5600)) > 0 {
		t.Errorf("a quarter of the keys lie before %s", key)
	}
	if key := s.KeyAt(2 * s.Bytes()); key != nil {
		t.Errorf("twice the bytes lie before %s", key)
	}
}

func TestFilesStayWithinTheSpace(t *testing.T) {
	for _, c := range []struct{ limit, room, want int64 }{{1 << 20, 1 << 30, 1 << 20}, {1 << 30, 1 << 20, 1 << 19}} {
		f := &memoryFile{}
		space := spaceOf(f, c.limit, c.room)
		s := space.NewSorter(50_000, bytes.Compare)
		if err := fill(s, 20_000); !errors.Is(err, ErrNoSpace) || space.Used() > c.want || space.Used() < c.want-50_000 {
			t.Errorf("%+v: %d bytes are used: %v", c, space.Used(), err)
		}
		if s.Close(); space.Used() != 0 || !f.closed {
			t.Errorf("%+v: %d bytes are used after Close", c, space.Used())
		}
	}
}

func TestWipeEndsAllEarlierSorters(t *testing.T) {
	f := &memoryFile{}
	space := unlimited(f)
	inFile, inMemory := space.NewSorter(1000, bytes.Compare), space.NewSorter(1<<20, bytes.Compare)
	if err := errors.Join(fill(inFile, 100), fill(inMemory, 100)); err != nil {
		t.Fatal(err)
	}
	space.Wipe()
	written := len(f.data)
	for _, s := range []*Sorter{inFile, inMemory} {
		got, err := collect(s, nil)
		for _, err := range []error{err, s.Flush(), s.Add(keyOf(1), nil)} {
			if !errors.Is(err, ErrWiped) || len(got) > 0 {
				t.Errorf("%d records after the wipe: %v", len(got), err)
			}
		}
		s.Close()
	}
	if !f.closed || len(f.data) != written || space.Used() != 0 {
		t.Errorf("closed: %t, with %d bytes in use", f.closed, space.Used())
	}
}

func TestDamageIsNoticed(t *testing.T) {
	f := &memoryFile{}
	s := unlimited(f).NewSorter(1000, bytes.Compare)
	if err := fill(s, 100); err != nil {
		t.Fatal(err)
	}
	f.data[len(f.data)/2] ^= 1
	if _, err := collect(s, nil); !errors.Is(err, errDamaged) {
		t.Errorf("error %v", err)
	}
}

func TestTemporaryFilesHaveNoName(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	s := TempSpace().NewSorter(1000, bytes.Compare)
	defer s.Close()
	if err := fill(s, 100); err != nil {
		t.Fatal(err)
	}
	got, err := collect(s, nil)
	if names, _ := os.ReadDir(dir); len(names) > 0 || len(got) != 100 || err != nil {
		t.Errorf("files %v, and %d records: %v", names, len(got), err)
	}
}

func TestRevocableFilesGiveWay(t *testing.T) {
	const limit = 100_000
	space := NewSpace(func() (File, error) { return &memoryFile{}, nil }, limit, func() int64 { return math.MaxInt64 })
	filled := func(s *Sorter, records int) error {
		if err := fill(s, records); err != nil {
			return err
		}
		return s.Flush()
	}
	older, newer := space.NewRevocableSorter(1<<20, bytes.Compare), space.NewRevocableSorter(1<<20, bytes.Compare)
	if err := errors.Join(filled(older, 400), filled(newer, 400)); err != nil || space.Free() != limit {
		t.Fatalf("error %v, and %d bytes count as free", err, space.Free())
	}
	third := space.NewRevocableSorter(1<<20, bytes.Compare)
	if err := filled(third, 400); !errors.Is(err, ErrNoSpace) {
		t.Errorf("a revocable file beyond the limit: %v", err)
	}
	third.Close()
	if err := filled(space.NewSorter(1<<20, bytes.Compare), 400); err != nil {
		t.Errorf("an ordinary file: %v", err)
	}
	if _, err := collect(older, nil); !errors.Is(err, ErrWiped) {
		t.Errorf("the older revocable file: %v", err)
	}
	if all, err := collect(newer, nil); len(all) != 400 || err != nil {
		t.Errorf("the newer revocable file has %d records: %v", len(all), err)
	}
	if err := filled(space.NewSorter(1<<20, bytes.Compare), 700); !errors.Is(err, ErrNoSpace) {
		t.Errorf("ordinary files beyond the limit: %v", err)
	}
}
