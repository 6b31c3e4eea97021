package rebuild

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// Files are the numbers of the table files and logs in a directory, in order. The tables must be
// readable throughout.
type Files struct {
	Dir          string
	Tables, Logs []uint64
	// Ingests says that the store ingests and excises, which takes sequence numbers without a log record.
	Ingests bool
}

// LogsToReplay returns the logs that follow the last gap.
//
// Pebble keeps a few flushed logs for reuse, and deletes those that it flushes later. So logs 2, 3, 4
// and 9 may remain of 2 to 9. A replay of the first three would undo the writes of the deleted logs.
// Logs are flushed in order, so the tables have everything before such a gap.
//
// A log's writes in the tables do not prove that it was flushed: a crash leaves partial flushes.
func (f Files) LogsToReplay(options *pebble.Options) ([]uint64, error) {
	var next pebble.SeqNum // of the first write in the later logs; 0 if they are empty
	var damaged bool       // a log has lost writes before next, which explains a gap
	for i := len(f.Logs) - 1; i >= 0; i-- {
		log, err := measureLog(f.Dir, f.Logs[i])
		if err != nil {
			return nil, err
		}
		isNewest := i == len(f.Logs)-1
		damaged = damaged || !log.whole && !isNewest
		if log.first == 0 {
			continue
		}
		if !damaged && !isNewest {
			gap, err := f.gapAfter(i, log.end, next, options)
			if gap || err != nil {
				return f.Logs[i+1:], err
			}
		}
		next = log.first
		damaged = false
	}
	return f.Logs, nil
}

// gapAfter reports whether a log is missing after Logs[i], whose writes end before the number end.
// In doubt it says no, because Logs[i] may have the only copy of its writes.
func (f Files) gapAfter(i int, end, next pebble.SeqNum, options *pebble.Options) (bool, error) {
	// A log is flushed after its successor was created, and all files are numbered by one counter.
	at, _ := slices.BinarySearch(f.Tables, f.Logs[i+1])
	later := f.Tables[at:]
	if len(later) == 0 {
		return false, nil
	}
	if next == 0 {
		ends, err := sequenceEnds(f.Dir, later, options)
		if err != nil {
			return false, err
		}
		next = slices.Max(ends)
		// Compactions have zeroed all numbers, which hides a gap. But an unfinished flush would have left
		// a file with numbers, or a torn one. So the log is not needed.
		if next == 1 && slices.Min(ends) == 1 {
			return true, nil
		}
	}
	var unlogged uint64
	if f.Ingests {
		// Each ingested file has taken a file number too. Each excise removes from another source of
		// rows, which has files or has just lost them.
		unlogged = numbersTaken(f.Logs[i], later) + uint64(len(f.Tables)) + spareExcises
	}
	return next > end+pebble.SeqNum(unlogged), nil
}

// numbersTaken returns how many file numbers a store has given out after from, up to the last of some
// later files. The jump at a start gives out none: see logfile.Renumber.
func numbersTaken(from uint64, later []uint64) (taken uint64) {
	for _, number := range later {
		if step := number - from; step < leastJump {
			taken += step
		}
		from = number
	}
	return taken
}

// leastJump is far more numbers than lie between two files of one start. A smaller jump only hides a gap.
const leastJump = 1 << 20

// spareExcises allows for excises whose files are gone. A job drops only its few inputs between two
// log records.
const spareExcises = 64

// sequenceEnds returns for each table file its highest sequence number plus 1, or 0 if it is empty.
func sequenceEnds(dir string, files []uint64, options *pebble.Options) (ends []pebble.SeqNum, err error) {
	b := &builder{from: dir, options: options.Clone()}
	b.options.EnsureDefaults()
	for _, file := range files {
		in, err := b.open(table{file: file})
		if err != nil {
			return nil, err
		}
		var end pebble.SeqNum
		for _, d := range in.deletions {
			end = max(end, d.number+1)
		}
		for !in.ended && err == nil {
			end = max(end, in.key.SeqNum()+1)
			err = in.step(false)
		}
		if err := errors.Join(err, in.close()); err != nil {
			return nil, err
		}
		ends = append(ends, end)
	}
	return ends, nil
}

// logExtent is the sequence numbers of a log, from first up to, but without, end. Both are 0 if it is empty.
type logExtent struct {
	first, end pebble.SeqNum
	whole      bool
}

func measureLog(dir string, number uint64) (e logExtent, err error) {
	e.whole, err = readBatches(dir, number, func(header batchrepr.Header, _ []byte) error {
		e.first = cmp.Or(e.first, header.SeqNum)
		e.end = header.SeqNum + pebble.SeqNum(header.Count)
		return nil
	})
	return e, err
}

// Replay applies the batches of a log to a store, up to the first that cannot be read. whole says that
// the log has ended as a closed log does.
//
// The table files may have these writes already. That does no harm if all later logs follow, because
// each key then gets its last writes again, in order. See LogsToReplay.
func Replay(db *pebble.DB, dir string, number uint64) (whole bool, err error) {
	return readBatches(dir, number, func(_ batchrepr.Header, repr []byte) error {
		if changesFiles(repr) {
			return nil
		}
		batch := db.NewBatch()
		if err := batch.SetRepr(slices.Clone(repr)); err != nil {
			return errUndecodable
		}
		return errors.Join(db.Apply(batch, pebble.NoSync), batch.Close())
	})
}

// errUndecodable ends readBatches as a damaged record does.
var errUndecodable = errors.New("the batch cannot be decoded")

func readBatches(dir string, number uint64, visit func(batchrepr.Header, []byte) error) (whole bool, err error) {
	log, err := logfile.Read(vfs.Default, filepath.Join(dir, logfile.Name(number)))
	if err != nil {
		return false, err
	}
	for records := log.Reader(); ; {
		repr := records.Next()
		if repr == nil {
			return records.Closed(), nil
		}
		header, _ := batchrepr.ReadHeader(repr)
		switch err := visit(header, repr); {
		case errors.Is(err, errUndecodable):
			return false, nil
		case err != nil:
			return false, err
		}
	}
}

// changesFiles reports whether a batch records an ingestion or an excise. The store has the ingested
// files already, and an excise that is applied again could remove what was ingested after it.
func changesFiles(repr []byte) bool {
	entries := batchrepr.Read(repr)
	kind, _, _, ok, _ := entries.Next()
	return ok && (kind == pebble.InternalKeyKindIngestSST || kind == pebble.InternalKeyKindExcise)
}
