package httpapi

import (
	"context"
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// rowStore reads and writes the rows of events and values through the coordinator. It charges a request
// for their memory, and puts their timestamps into its response.
type rowStore struct {
	coordinator rows.Coordinator
	pauses      prometheus.Counter // of writes that had to wait

	eventSize, valueSize, nameSize rowSize
	makers                         sync.Pool // of *rows.Maker
}

func newRowStore(c rows.Coordinator) *rowStore {
	s := &rowStore{coordinator: c}
	s.eventSize.bytes.Store(512)
	s.nameSize.bytes.Store(64)
	return s
}

// read reads rows, and takes memory for them until the client has read the answer.
func (s *rowStore) read(w *answer, r *http.Request, req *coordinator.ReadRequest) (*coordinator.ReadResult, error) {
	each := s.rowSizeOf(req.Table)
	if err := w.holdPage(r.Context(), req.MaxRows, each); err != nil {
		return nil, err
	}
	result, err := s.coordinator.Read(r.Context(), req)
	if err != nil {
		return nil, err
	}
	size := coordinator.RowBytes(result.Rows)
	w.caller.Usage().RecordReads(1, len(result.Rows), size)
	return result, w.havePage(r.Context(), len(result.Rows), size, each)
}

func (s *rowStore) rowSizeOf(t *schema.TableView) *rowSize {
	if t.Identity() == schema.KVTable {
		return &s.valueSize
	}
	return &s.eventSize
}

// write makes one write of one row, which add adds.
func (s *rowStore) write(ctx context.Context, w *answer, opts coordinator.WriteOptions, add func(*coordinator.Write, *rows.Maker) error) (*client.Appended, error) {
	if err := w.allowed(); err != nil {
		return nil, err
	}
	wr, err := s.coordinator.NewWrite(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer wr.Release()
	timestamp := wr.Timestamp()
	m, ok := s.makers.Get().(*rows.Maker)
	if !ok {
		m = &rows.Maker{}
	}
	defer s.makers.Put(m)
	if err := add(wr, m); err != nil {
		return nil, err
	}
	w.usage.Charge(wr.Rows(), wr.Bytes())
	// From here on the write may be applied, whatever its outcome: a retry with
	// this timestamp changes nothing that came later.
	w.clock = timestamp
	w.Header().Set(headerTimestamp, clockText(timestamp))
	result, err := rows.Commit(ctx, s.coordinator, wr, opts.Timeout, s.pauses.Inc)
	if err != nil {
		return nil, err
	}
	var superseded hlc.Timestamp
	for row := range wr.Rows() {
		if err == nil {
			err = result.Row(row).Err
		}
		timestamp = max(timestamp, result.Timestamp(row))
		superseded = max(superseded, result.Superseded(row))
	}
	if timestamp != wr.Timestamp() { // also after an error, since the second round may be applied
		w.seen(result.Clock)
		w.Header().Set(headerTimestamp, clockText(timestamp))
	}
	if err != nil {
		return nil, err
	}
	if superseded > 0 {
		w.Header().Set(ingest.HeaderSuperseded, clockText(superseded))
	}
	group := result.Row(0)
	return &client.Appended{Timestamp: int64(timestamp), Behind: w.behind, Acks: group.Acks, Replicas: group.Replicas, Receipt: problem.NewReceipt(group.Receipt)}, nil
}

// update runs a conditional write. The summary is for a write that was applied.
func (s *rowStore) update(w *answer, r *http.Request, req *coordinator.UpdateRequest) (decision, *client.Appended, error) {
	if err := w.allowedToCompare(); err != nil { // again, since the body may have taken long
		return decision{}, nil, err
	}
	result, err := s.coordinator.Update(r.Context(), req)
	if err != nil {
		return decision{}, nil, err
	}
	w.seen(result.Clock)
	w.usage.Charge(result.Rows, result.Bytes)
	o := result.Answer.(decision)
	if o.applied {
		w.Header().Set(headerTimestamp, clockText(result.Timestamp))
	}
	if o.applied && o.version != "" {
		w.Header().Set("ETag", entityTag(o.version))
	}
	return o, &client.Appended{Timestamp: int64(result.Timestamp), Acks: result.Acks, Replicas: result.Replicas}, nil
}
