package restore

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// A restore that resumes relies on batches ending at the same records. With other values here, it
// may have to send a table again.
const (
	batchBytes = 512 << 10
	batchRows  = 8192
	// cellOverhead is about what a cell takes besides its bytes.
	cellOverhead = 16
)

// inFlight is how many batches are sent at once. One with a large row goes alone.
const inFlight = 6

type sendMode int

const (
	sendAll sendMode = iota
	sendMissing
	sendNothing
)

// sender cuts records into batches, and sends those.
type sender struct {
	job     *job
	mode    sendMode
	workers *errgroup.Group
	permits *semaphore.Weighted

	batch *rowchunk.Encoder
	live  int64 // records of the batch that have not expired
}

func newSender(j *job, workers *errgroup.Group, mode sendMode) *sender {
	return &sender{job: j, mode: mode, workers: workers, permits: semaphore.NewWeighted(inFlight), batch: new(rowchunk.Encoder)}
}

// add adds a record. Even one that has expired is sent, so that time does not move the ends of
// batches. A large one is sent in parts, which the replicas merge: a row may have grown beyond
// what one write can carry.
func (s *sender) add(ctx context.Context, r *rowchunk.Record, live bool) error {
	if s.mode == sendNothing {
		return nil
	}
	part := *r
	for rest := r.Cells; ; part.HasMarker = false {
		n := cellsThatFit(rest)
		part.Cells, rest = rest[:n], rest[n:]
		s.batch.Add(&part)
		if live {
			s.live++
		}
		if s.batch.Size() >= batchBytes || s.batch.Rows() >= batchRows {
			if err := s.flush(ctx); err != nil {
				return err
			}
		}
		if len(rest) == 0 {
			return nil
		}
	}
}

// cellsThatFit is how many cells fill a batch: at least one, if there is any.
func cellsThatFit(cells []rowchunk.Cell) int {
	size := 0
	for i := range cells {
		size += cellOverhead + len(cells[i].Element) + len(cells[i].Value)
		if size > batchBytes {
			return max(i, 1)
		}
	}
	return len(cells)
}

// flush starts to send the batch, once there is room for it.
func (s *sender) flush(ctx context.Context) error {
	batch, live := s.batch.Raw(), s.live
	s.batch = new(rowchunk.Encoder)
	s.live = 0
	if live == 0 {
		return nil
	}
	if len(batch) > protocol.MaxBatchBytes {
		return fmt.Errorf("a value of about %d MiB is larger than a cluster can store", len(batch)>>20)
	}
	permits := int64(min(max(len(batch)/batchBytes, 1), inFlight))
	if err := s.permits.Acquire(ctx, permits); err != nil {
		return err
	}
	send := func() error {
		defer s.permits.Release(permits)
		return s.send(ctx, batch, live)
	}
	if permits == inFlight { // the next large row is not decoded while this one is in memory
		return send()
	}
	s.workers.Go(send)
	return nil
}

func (s *sender) send(ctx context.Context, batch []byte, live int64) error {
	j := s.job
	if s.mode == sendMissing {
		stored, err := s.isStored(ctx, batch)
		if err != nil {
			return err
		}
		if stored {
			j.skipped.Add(live)
			return nil
		}
	}
	path := fmt.Sprintf("%s?cluster=%s&table=%d&base=%d", protocol.RowsPath, j.cluster.ID(), j.id, j.base)
	_, err := j.cluster.Post(ctx, path, "application/octet-stream", batch)
	return plain(err)
}

// isStored reports whether the cluster has the last record of a batch, and so all of them.
func (s *sender) isStored(ctx context.Context, batch []byte) (bool, error) {
	var decoder rowchunk.Decoder
	decoder.ResetRaw(batch)
	for decoder.Next() && !decoder.AtEnd() {
	}
	j, last := s.job, decoder.Record()
	var expected protocol.Checksum
	protocol.NewHasher(j.source.Definition, j.base).Add(&expected, last)

	request := protocol.ProbeRequest{Table: j.id, Base: j.base, Partition: last.Partition, Clustering: last.Clustering, Static: last.Static}
	var found protocol.ChecksumResponse
	if err := call(ctx, j.cluster, protocol.ProbePath, &request, &found); err != nil {
		return false, err
	}
	expected = j.unexpired(expected, &found)
	return expected.Rows() > 0 && expected == j.unexpired(found.Checksum, &found), nil
}
