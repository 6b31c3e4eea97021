package rowlog

import (
	"maps"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// Locator finds commits in closed logs. Pebble does not say where it has written a batch, so the
// Locator reads each log once. That also checks the log before the copy in memory is given up.
// It belongs to one goroutine.
type Locator struct {
	Keeper *logfile.Keeper
	// LeastBytes is how many bytes of commits a log needs to be worth keeping.
	LeastBytes int64

	scanned map[uint64][]place // by log; each in order
}

// place is where a commit lies in a log.
type place struct {
	commitID
	log    uint64
	record logfile.Record // without its data
	index  int            // of the commit in the record
}

// Places says where the commits of a generation are. The zero value knows none.
type Places struct {
	places []place // in order
	logs   []*logfile.Held
}

// Locate finds the commits of a buffer that takes no more, from a log on. It leaves out those in a log
// that is open, has few commits or cannot be read: the buffer has the rows all the same.
func (l *Locator) Locate(b *Buffer, firstLog uint64, worker *elastic.Worker) (found Places) {
	maps.DeleteFunc(l.scanned, func(number uint64, _ []place) bool { return number < firstLog })
	numbers, _ := l.Keeper.Numbers(firstLog)
	newest := l.Keeper.Newest()
	for _, number := range numbers {
		if number >= newest || len(found.places) >= len(b.View().commits) || len(found.logs) == logsMax {
			break
		}
		log, err := l.Keeper.OpenLog(number)
		if err != nil {
			continue
		}
		all := l.scan(log, worker)
		from, _ := slices.BinarySearchFunc(all, commitID{b.generation, 0}, place.compare)
		to, _ := slices.BinarySearchFunc(all, commitID{b.generation, math.MaxUint32}, place.compare)
		if from == to {
			log.Close()
			continue
		}
		found.places = append(found.places, all[from:to]...)
		found.logs = append(found.logs, log)
	}
	slices.SortFunc(found.places, func(a, b place) int { return a.compare(b.commitID) })
	return found
}

func (l *Locator) scan(log *logfile.Held, worker *elastic.Worker) []place {
	places, known := l.scanned[log.Number]
	if known {
		return places
	}
	var size int64
	_ = logfile.Scan(log, log.Number, func(r logfile.Record) { // what precedes an error is intact
		worker.DidBlock()
		id, encoded, index := commitIn(r.Data)
		if encoded == nil || r.Offset(index+len(encoded)) > math.MaxUint32 {
			return
		}
		r.Data = nil
		places = append(places, place{id, log.Number, r, index})
		size += int64(len(encoded))
	})
	if size < l.LeastBytes {
		places = nil
	}
	slices.SortFunc(places, func(a, b place) int { return a.compare(b.commitID) })
	if l.scanned == nil {
		l.scanned = map[uint64][]place{}
	}
	l.scanned[log.Number] = places
	return places
}

// Logs returns the logs that have the commits. The caller must close them.
func (p *Places) Logs() []*logfile.Held { return p.logs }
