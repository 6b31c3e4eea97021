package systems

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
)

// The files in which each system keeps its events. Logs of commits and of consensus are left out: their
// size follows the settings, and not the data.
var (
	dunlinFiles    = regexp.MustCompile(`/rows/[^/]+\.(sst|blob)$`)
	cassandraFiles = regexp.MustCompile(`/data/bench/events-`)
	jetstreamFiles = regexp.MustCompile(`/streams/bench/msgs/`)
	etcdFiles      = regexp.MustCompile(`/member/snap/db$`)
	// Kafka's indexes are left out: their files have a fixed size, and are nearly empty.
	kafkaFiles = regexp.MustCompile(`/` + kafkaTopic + `-\d+/\d+\.log$`)
)

// storage is what a node has stored since its start, on average.
type storage struct {
	bytes                  float64
	sealedRows, mergedRows float64 // only Dunlin has them
}

func (s *system) storage(ctx context.Context) (storage, error) {
	bytes, err := s.keptBytes()
	if err != nil || s.dunlin == nil {
		return storage{bytes: bytes}, err
	}
	metrics, err := s.dunlin.Metrics(ctx)
	nodes := float64(len(s.nodes))
	return storage{bytes, metrics["dunlin_storage_sealed_rows_total"] / nodes, metrics["dunlin_storage_merged_rows_total"] / nodes}, err
}

// keptBytes returns the bytes in which a node keeps the events, on average.
func (s *system) keptBytes() (float64, error) {
	var sum int64
	err := filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && !entry.IsDir() && s.files.MatchString(path) {
			info, err = entry.Info()
		}
		if info != nil {
			sum += info.Size()
		}
		if errors.Is(err, fs.ErrNotExist) { // a compaction has just removed it
			return nil
		}
		return err
	})
	return float64(sum) / float64(len(s.nodes)), err
}
