package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/target"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// restoreTimeout limits a step of a restore. Looking for a row among tombstones can take long.
const restoreTimeout = 150 * time.Second

// receiveTimeout keeps a client that has stalled from holding the memory for its body.
const receiveTimeout = 2 * time.Minute

func (s *Server) restoreRoutes() []route {
	step := func(path string, exempt exemption, handle http.HandlerFunc) route {
		return route{"POST " + path, administrators, exempt, s.restoring(handle)}
	}
	return []route{
		step(protocol.PlanPath, confirmed, tablesStep("restore plan", s.env.Restores.Plan)),
		step(protocol.BeginPath, confirmed, tablesStep("restore begin", s.env.Restores.Begin)),
		step(protocol.RowsPath, movesRows, s.restoreRows),
		step(protocol.ErasePath, movesRows, s.eraseRestored),
		step(protocol.ProbePath, movesRows, s.probeRestore),
		step(protocol.ChecksumPath, movesRows, s.checksumRestore),
		step(protocol.FinishPath, confirmed, tablesStep("restore finish", s.env.Restores.Finish)),
		step(protocol.AbortPath, confirmed, s.abortRestore),
	}
}

// receivedBody is a body that is in memory.
type receivedBody struct {
	io.ReadCloser
	data []byte
}

// receiveLarge reads the body of a step of a restore, once there is memory for it and for the
// work on it. The holder keeps that until it is closed.
func (s *Server) receiveLarge(w http.ResponseWriter, r *http.Request, limit int64, holder *bounds.Holder) (body []byte, ok bool) {
	switch {
	case r.ContentLength < 0:
		fail(w, http.StatusLengthRequired, "give a Content-Length", "")
		return nil, false
	case r.ContentLength > limit:
		fail(w, http.StatusBadRequest, fmt.Sprintf("the body has %d bytes, but the limit is %d", r.ContentLength, limit), "")
		return nil, false
	}
	if memory := s.env.RestoreMemory; memory != nil {
		need := 3 * r.ContentLength // itself, decoded, and as a write
		if r.URL.Path == protocol.ChecksumPath {
			need += 3 * target.PageBytes
		}
		if err := memory.Take(r.Context(), holder, need); err != nil {
			fail(w, http.StatusTooManyRequests, err.Error(), "")
			return nil, false
		}
	}
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(receiveTimeout)) // it fails only without a connection
	body = make([]byte, r.ContentLength)
	if _, err := io.ReadFull(r.Body, body); err != nil {
		fail(w, http.StatusRequestTimeout, "the body cannot be read: "+err.Error(), "")
		return nil, false
	}
	_ = connection.SetReadDeadline(time.Time{})
	return body, true
}

// restoring lets a step pass that is meant for this cluster. Table ids mean something else in
// another one, and a client that tries several nodes may reach such a node by mistake.
func (s *Server) restoring(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cluster, err := uuid.Parse(r.URL.Query().Get("cluster"))
		if err != nil {
			fail(w, http.StatusBadRequest, "cluster must be the id of the cluster", "cluster")
			return
		}
		if view := s.env.Restores.Catalog.View(); view == nil || view.Cluster != cluster {
			fail(w, http.StatusConflict, "this node is not a member of the cluster "+cluster.String(), "cluster")
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), restoreTimeout)
		defer cancel()
		handle(w, r.WithContext(ctx))
	}
}

// tablesStep is the handler of a step that takes the whole request of a restore.
func tablesStep[T any](did string, do func(context.Context, *protocol.RestoreRequest) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q protocol.RestoreRequest
		if readBody(w, r, &q) {
			result, err := do(r.Context(), &q)
			respondRestore(w, result, audit(w, did, q.String(), err))
		}
	}
}

func (s *Server) abortRestore(w http.ResponseWriter, r *http.Request) {
	var q protocol.AbortRequest
	if readBody(w, r, &q) {
		respondRestore(w, struct{}{}, audit(w, "restore abort", asJSON(q), s.env.Restores.Abort(r.Context(), &q)))
	}
}

func (s *Server) restoreRows(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	table, tableErr := strconv.ParseUint(query.Get("table"), 10, 32)
	base, baseErr := strconv.ParseInt(query.Get("base"), 10, 64)
	if tableErr != nil || baseErr != nil {
		fail(w, http.StatusBadRequest, "table must be the id of a table, and base a Unix time", "")
		return
	}
	err := s.env.Restores.Write(r.Context(), uint32(table), base, r.Body.(*receivedBody).data)
	respondRestore(w, struct{}{}, s.auditOften(w, "restore write", uint32(table), err))
}

func (s *Server) eraseRestored(w http.ResponseWriter, r *http.Request) {
	var q protocol.EraseRequest
	if readBody(w, r, &q) {
		err := s.env.Restores.Erase(r.Context(), &q)
		respondRestore(w, struct{}{}, s.auditOften(w, "restore write", q.Table, err))
	}
}

func (s *Server) probeRestore(w http.ResponseWriter, r *http.Request) {
	var q protocol.ProbeRequest
	if readBody(w, r, &q) {
		sum, err := s.env.Restores.Probe(r.Context(), &q)
		respondRestore(w, sum, s.auditOften(w, "restore read", q.Table, err))
	}
}

func (s *Server) checksumRestore(w http.ResponseWriter, r *http.Request) {
	var q protocol.ChecksumRequest
	if readBody(w, r, &q) {
		sum, err := s.env.Restores.Checksum(r.Context(), &q)
		respondRestore(w, sum, s.auditOften(w, "restore read", q.Table, err))
	}
}

// auditOften is audit for requests that come by the thousand: their success is logged once a minute.
func (s *Server) auditOften(w http.ResponseWriter, did string, table uint32, err error) error {
	on := fmt.Sprint("table id ", table)
	if t := s.env.Restores.Catalog.View().Table(table); t != nil {
		on = t.ClientName() + ", " + on
	}
	if audit(w, did, on, err) == nil {
		entry := w.(*audited)
		entry.repeated = s.backupReads.repeats(entry.who+"\x00"+did+"\x00"+on, time.Now())
	}
	return err
}

// respondRestore tells a refusal, 400, from a failure that another attempt may get past.
func respondRestore(w http.ResponseWriter, response any, err error) {
	switch {
	case err == nil:
		answer(w, response)
	case target.Refused(err), errors.Is(err, quorum.ErrRowTooLarge):
		fail(w, http.StatusBadRequest, err.Error(), "")
	default:
		unavailable(w, err)
	}
}
