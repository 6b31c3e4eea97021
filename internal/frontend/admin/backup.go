package admin

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/source"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// BackupSource is the part of a node that "dunlin backup create" reads.
type BackupSource interface {
	Catalog(context.Context, protocol.CatalogRequest) (*protocol.Catalog, error)
	// Read calls send with the segment, unless it returns an error.
	Read(ctx context.Context, q *protocol.Request, send func(*protocol.Response)) error
}

// segmentWriteTimeout keeps a client that has stalled from holding a read's permit.
const segmentWriteTimeout = time.Minute

func (s *Server) backupCatalog(w http.ResponseWriter, r *http.Request) {
	var q protocol.CatalogRequest
	if !readBody(w, r, &q) {
		return
	}
	catalog, err := s.env.BackupSource.Catalog(r.Context(), q)
	if audit(w, "backup read", "schema and users", err) != nil {
		unavailable(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	answer(w, catalog)
}

func (s *Server) backupSegment(w http.ResponseWriter, r *http.Request) {
	var q protocol.Request
	if !readBody(w, r, &q) {
		return
	}
	q.CutLayers = r.URL.Query().Get(protocol.CutParameter) == "true"
	var table string
	err := s.env.BackupSource.Read(r.Context(), &q, func(response *protocol.Response) {
		table = response.Table
		writeSegment(w, response)
	})
	if err != nil {
		refuseSegment(w, audit(w, "backup read", "table id "+strconv.Itoa(int(q.Table)), err))
		return
	}
	_ = audit(w, "backup read", table, nil) // it returns its argument
	entry := w.(*audited)
	entry.repeated = s.backupReads.repeats(entry.who+"\x00"+table, time.Now())
}

func writeSegment(w http.ResponseWriter, response *protocol.Response) {
	pieces := response.Encode()
	length := 0
	for _, piece := range pieces {
		length += len(piece)
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(length))
	w.Header().Set("Cache-Control", "no-store")
	// Errors mean that the client is gone. It sees a short body, and asks again.
	connection := http.NewResponseController(w)
	_ = connection.SetWriteDeadline(time.Now().Add(segmentWriteTimeout))
	for _, piece := range pieces {
		_, _ = w.Write(piece)
	}
}

func refuseSegment(w http.ResponseWriter, err error) {
	if invalid, ok := errors.AsType[*source.RequestError](err); ok {
		fail(w, http.StatusBadRequest, err.Error(), invalid.Field)
		return
	}
	switch {
	case errors.As(err, new(*quorum.LevelError)):
		fail(w, http.StatusBadRequest, err.Error(), "level")
	case errors.Is(err, quorum.ErrRowTooLarge):
		fail(w, http.StatusBadRequest, err.Error(), "")
	case errors.Is(err, protocol.ErrTableGone):
		fail(w, http.StatusGone, err.Error(), "table_id")
	case errors.Is(err, source.ErrOtherCluster):
		fail(w, http.StatusConflict, err.Error(), "cluster_id")
	case errors.Is(err, source.ErrBusy):
		fail(w, http.StatusTooManyRequests, err.Error(), "")
	default:
		unavailable(w, err)
	}
}

// recentReads thins out the audit log: a backup sends 500 requests for each gigabyte, and one
// line a minute for each user and table says as much.
type recentReads struct {
	mu    sync.Mutex // guards the fields below
	since time.Time
	seen  map[string]bool
}

// repeats notes a read, and reports whether one like it was noted in the same minute.
func (r *recentReads) repeats(read string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= time.Minute {
		r.since = now
		r.seen = map[string]bool{}
	}
	repeated := r.seen[read]
	r.seen[read] = true
	return repeated
}
