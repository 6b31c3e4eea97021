package sickfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// Loss says what a power loss does to the changes that were not synced.
type Loss int

const (
	// LoseNothing keeps them all, as the end of a process does.
	LoseNothing Loss = iota
	// LoseAll drops them all.
	LoseAll
	// LosePages drops random pages of files, and the last changes of each directory, as a file
	// system with a journal does.
	LosePages
	// LoseSectors drops random sectors of files, and random changes of directories.
	LoseSectors
)

// Losses lists every kind of loss.
var Losses = []Loss{LoseNothing, LoseAll, LosePages, LoseSectors}

// String says what is lost.
func (l Loss) String() string {
	return [...]string{"nothing", "all", "pages", "sectors"}[l]
}

const sectorSize, pageSize = 512, 4096

// inode is a file or a directory. Its current state is the synced state plus the pending changes.
type inode struct {
	number uint64
	mode   uint32 // with the bits of the type

	data, syncedData []byte
	writes           []write

	entries, syncedEntries map[string]*inode // nil for a file
	links                  []link
}

// write is a pending change of a file. Without data, it sets the file's length to offset.
type write struct {
	offset int
	data   []byte
}

// link is a pending, atomic change of a directory. A nil inode removes its name.
type link map[string]*inode

func (w write) apply(data []byte) []byte {
	if missing := w.offset + len(w.data) - len(data); missing > 0 {
		data = append(data, make([]byte, missing)...)
	}
	if w.data == nil {
		return data[:w.offset]
	}
	copy(data[w.offset:], w.data)
	return data
}

func (l link) apply(entries map[string]*inode) {
	for name, target := range l {
		if target == nil {
			delete(entries, name)
		} else {
			entries[name] = target
		}
	}
}

func (i *inode) write(w write) {
	i.data = w.apply(i.data)
	i.writes = append(i.writes, w)
}

func (i *inode) link(l link) {
	l.apply(i.entries)
	i.links = append(i.links, l)
}

func (i *inode) sync() {
	for _, w := range i.writes {
		i.syncedData = w.apply(i.syncedData)
	}
	i.syncedEntries = maps.Clone(i.entries)
	i.writes, i.links = nil, nil
}

// losePower reduces the inode, and all below it, to what a power loss leaves.
func (i *inode) losePower(loss Loss, r *rand.Rand) {
	if loss != LoseNothing {
		i.data = i.survivingData(loss, r)
		i.entries = i.survivingEntries(loss, r)
	}
	i.writes = nil
	i.syncedData = slices.Clone(i.data)
	i.sync()
	// A file with two names is visited twice, and has nothing left to lose the second time.
	for _, name := range slices.Sorted(maps.Keys(i.entries)) {
		i.entries[name].losePower(loss, r)
	}
}

func (i *inode) survivingEntries(loss Loss, r *rand.Rand) map[string]*inode {
	entries := maps.Clone(i.syncedEntries)
	journaled := r.IntN(len(i.links) + 1)
	for n, l := range i.links {
		switch {
		case loss == LosePages && n < journaled, loss == LoseSectors && r.IntN(2) == 0:
			l.apply(entries)
		}
	}
	return entries
}

// survivingData replays the pending writes piece by piece. A page or sector that has lost one write
// loses the later ones too, since a device stores some version of it, and no mixture of versions.
// The length of the file survives independently of its content.
func (i *inode) survivingData(loss Loss, r *rand.Rand) []byte {
	data := slices.Clone(i.syncedData)
	if loss == LoseAll {
		return data
	}
	unit := pageSize
	if loss == LoseSectors {
		unit = sectorSize
	}
	lostShare := []float64{0.02, 0.2, 0.5}[r.IntN(3)]
	lost := map[int]bool{}
	lengths := []int{len(data)}
	for _, w := range i.writes {
		if w.data == nil {
			data = w.apply(data)
			lengths = []int{len(data)}
			continue
		}
		end := w.offset + len(w.data)
		lengths = append(lengths, max(end, lengths[len(lengths)-1]))
		for at := w.offset; at < end; at += unit - at%unit {
			lost[at/unit] = lost[at/unit] || r.Float64() < lostShare
			if !lost[at/unit] {
				pieceEnd := min(end, at+unit-at%unit)
				data = write{at, w.data[at-w.offset : pieceEnd-w.offset]}.apply(data)
			}
		}
	}
	length := lengths[len(lengths)-1]
	if r.IntN(2) == 0 {
		length = lengths[r.IntN(len(lengths))]
	}
	return write{offset: length}.apply(data)
}
