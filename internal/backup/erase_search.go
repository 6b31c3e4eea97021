package backup

import (
	"cmp"
	"context"
	"errors"
	"path"
	"runtime"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// packReadersMax limits the packs in memory, of about packBytes each.
const packReadersMax = 8

// packFinding says why an erasure cannot leave a pack alone.
type packFinding struct {
	matches    bool
	unreadable spans // that are no chunks, or missing
	cold       bool
}

// packSearch reads whole packs, without the help of an index. So it also finds the chunks that no index
// names: the replaced ones in a pack that is still needed, and those of interrupted commands.
type packSearch struct {
	repo    *Repository
	options EraseOptions
	// lacking has, for each backup whose index was read, the packs that did not reach to its chunks' ends.
	lacking map[string]map[string]int64

	mu       sync.Mutex              // guards the fields below
	foreign  map[string]spans        // by pack: the chunks of other tables, whose rows may look like events
	searched map[string]*packFinding // by pack; nil: it is clean
	clean    map[string]int64        // by pack: the size of its longest version that is clean
	charged  map[string]int64        // see Erased.ChargedBytes
	progress Progress
}

func newPackSearch(r *Repository, o EraseOptions) *packSearch {
	return &packSearch{
		repo: r, options: o, lacking: map[string]map[string]int64{}, foreign: map[string]spans{}, searched: map[string]*packFinding{},
		clean: map[string]int64{}, charged: map[string]int64{}, progress: Progress{Step: "searching"},
	}
}

// run returns the findings in the packs that exist now. complete is false if one has vanished before its read.
func (s *packSearch) run(ctx context.Context, all []Summary) (found map[string]*packFinding, complete bool, err error) {
	packs, err := s.list(ctx, all)
	if err != nil {
		return nil, false, err
	}
	var due []objstore.Entry
	for _, pack := range packs {
		if s.searched[pack.Name] == nil && pack.Size > s.clean[pack.Name] { // a repair may have added chunks
			delete(s.searched, pack.Name)
		}
		if _, done := s.searched[pack.Name]; !done {
			due = append(due, pack)
			s.progress.Total += pack.Size
		}
	}
	sizes := map[string]int64{}
	for _, pack := range packs {
		sizes[pack.Name] = pack.Size
	}
	if err := s.readIndexes(ctx, all, sizes); err != nil {
		return nil, false, err
	}
	err = inParallel(ctx, len(due), s.readers(), func(ctx context.Context, i int) error { return s.read(ctx, due[i]) })
	if err != nil {
		return nil, false, err
	}
	found = map[string]*packFinding{}
	complete = true
	for _, pack := range packs {
		f, done := s.searched[pack.Name]
		complete = complete && done
		if f != nil {
			found[pack.Name] = f
		}
	}
	s.addLacking(found, all, sizes)
	return found, complete, nil
}

func (s *packSearch) readers() int {
	return min(runtime.GOMAXPROCS(0)+2, packReadersMax, s.repo.store.Concurrency())
}

// addLacking adds the bytes that a backup names and that are not there. They may have a match, and somebody
// may put them back.
func (s *packSearch) addLacking(found map[string]*packFinding, all []Summary, sizes map[string]int64) {
	for i := range all {
		if !all[i].State.Readable() {
			continue
		}
		for pack, end := range s.lacking[all[i].ID] {
			if sizes[pack] >= end {
				continue
			}
			f := new(*cmp.Or(found[pack], &packFinding{}))
			f.unreadable = f.unreadable.add(sizes[pack], end)
			found[pack] = f
		}
	}
}

// isOfOtherTimes reports whether the folder of a backup can have no match. A replacement may have moved a
// chunk that was once damaged, and that has other times too.
func (s *packSearch) isOfOtherTimes(b *Summary) bool {
	return b.State == Archived && b.Replacement == nil && !b.Extract.Times.Overlaps(s.options.Times)
}

// isOurPack is false for a file that somebody has put beside the packs, such as a copy of one.
func isOurPack(name string) bool { return ours(path.Base(name), Finished) }

// list returns all files in the folders of packs, with their full names.
func (s *packSearch) list(ctx context.Context, all []Summary) ([]objstore.Entry, error) {
	packs := make([][]objstore.Entry, len(all))
	err := s.repo.Each(ctx, len(all), func(ctx context.Context, i int) error {
		b := &all[i]
		if s.isOfOtherTimes(b) {
			return nil
		}
		folder := b.ID + "/" + packsFolder
		entries, err := listTwice(ctx, s.repo.store, folder)
		for _, e := range entries {
			if !e.Folder {
				packs[i] = append(packs[i], objstore.Entry{Name: folder + "/" + e.Name, Size: e.Size, Class: e.Class})
			}
		}
		return err
	})
	return slices.Concat(packs...), err
}

// readIndexes extends foreign and lacking by the backups that it has not seen. A table that any backup has
// as EventsTable is not foreign, under whichever name. sizes are those of the listed packs.
func (s *packSearch) readIndexes(ctx context.Context, all []Summary, sizes map[string]int64) error {
	events := eventLineages(all)
	unlisted := map[string]bool{}
	var due []string
	for _, b := range all {
		_, seen := s.lacking[b.ID]
		switch {
		case s.isOfOtherTimes(&b):
			unlisted[b.ID] = true
		case b.State.Readable() && !seen:
			s.lacking[b.ID] = map[string]int64{}
			due = append(due, b.ID)
		}
	}
	return s.repo.Each(ctx, len(due), func(ctx context.Context, i int) error {
		lacking := s.lacking[due[i]]
		err := s.repo.eachSegment(ctx, due[i], func(segment *Segment) error {
			if !events[segment.Lineage] {
				s.addForeign(segment.Chunks)
				return nil
			}
			for _, c := range segment.Chunks {
				if end := c.Offset + c.Length; end > sizes[c.Pack] && !unlisted[folderOf(c.Pack)] && !isDropped(c.Pack) {
					lacking[c.Pack] = max(lacking[c.Pack], end)
				}
			}
			return nil
		})
		if isUnreadable(err) { // the erasure reports that if it matters
			return nil
		}
		return err
	})
}

func eventLineages(all []Summary) map[string]bool {
	lineages := map[string]bool{}
	for i := range all {
		if events := all[i].events; events != nil {
			lineages[events.Lineage] = true
		}
	}
	return lineages
}

func (s *packSearch) addForeign(chunks []Chunk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range chunks {
		if !s.foreign[c.Pack].contains(c.Offset, c.Offset+c.Length) {
			s.foreign[c.Pack] = s.foreign[c.Pack].add(c.Offset, c.Offset+c.Length)
		}
	}
}

// read searches one pack. Damage counts only if a second read shows it too. A read with another size than
// the listing's does not count at all, so the next pass repeats both.
func (s *packSearch) read(ctx context.Context, listed objstore.Entry) error {
	pack := listed.Name
	f, size, err := s.readOnce(ctx, pack)
	if err == nil && (len(f.unreadable) > 0 || size != listed.Size) {
		f, size, err = s.readOnce(ctx, pack)
	}
	switch {
	case err == nil && size != listed.Size:
		return nil
	case errors.Is(err, objstore.ErrNotExist):
		return nil
	case errors.Is(err, objstore.ErrCold):
		f = &packFinding{cold: true}
	case err != nil:
		return err
	case !f.matches && (len(f.unreadable) == 0 || !isOurPack(pack)):
		f = nil
	}
	s.mu.Lock()
	s.searched[pack] = f
	s.mu.Unlock()
	s.count(objstore.Entry{Name: pack, Size: size, Class: listed.Class}, f == nil)
	return nil
}

// count notes that a pack, or an old version of it, has been read.
func (s *packSearch) count(pack objstore.Entry, isClean bool) {
	s.mu.Lock()
	if isClean {
		s.clean[pack.Name] = max(s.clean[pack.Name], pack.Size)
	}
	if pack.Class != "" {
		s.charged[pack.Class] += pack.Size
	}
	s.progress.Done += pack.Size
	s.progress.Bytes += pack.Size
	progress := s.progress
	s.mu.Unlock()
	if s.options.Report != nil {
		s.options.Report(progress)
	}
}

func (s *packSearch) readOnce(ctx context.Context, pack string) (_ *packFinding, size int64, _ error) {
	data, err := s.repo.store.Get(ctx, pack)
	if err != nil {
		return nil, 0, err
	}
	f, err := searchPack(data, s.foreign[pack], s.options.NewMatcher()) // foreign does not change during the reads
	return f, int64(len(data)), errors.Join(err, ctx.Err())             // an interrupted matcher has no valid result
}

// searchPack walks over the chunks of a pack. After bytes that are no chunk, it looks for the next one.
func searchPack(data []byte, foreign spans, match Matcher) (*packFinding, error) {
	f := &packFinding{}
	var decoder rowchunk.Decoder
	for at := int64(0); at < int64(len(data)); {
		if i := slices.IndexFunc(foreign, func(span [2]int64) bool { return span[0] <= at && at < span[1] }); i >= 0 {
			at = foreign[i][1]
			continue
		}
		length, isFrame := rowchunk.Length(data[at:])
		if isFrame && decoder.Reset(data[at:at+int64(length)]) == nil {
			matches, err := countMatches(&decoder, match)
			if err != nil {
				return nil, err
			}
			f.matches = f.matches || matches > 0
			if decoder.Err() == nil {
				at += int64(length)
				continue
			}
		}
		next := at + 1 + int64(rowchunk.NextStart(data[at+1:]))
		f.unreadable = f.unreadable.add(at, next)
		at = next
	}
	return f, nil
}

func countMatches(decoder *rowchunk.Decoder, match Matcher) (count int, _ error) {
	for decoder.Next() {
		matches, err := match(decoder.Record())
		if err != nil {
			return 0, err
		}
		if matches {
			count++
		}
	}
	return count, nil
}
