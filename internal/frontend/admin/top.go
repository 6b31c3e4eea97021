package admin

import (
	"net/http"
	"strconv"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

const topRoute = "GET /v1/top"

// topMost is how many partitions may be asked for.
const topMost = 1000

// The values of the parameter by.
var (
	partitionMeasures = map[string]survey.Measure{"writes": survey.Writes, "reads": survey.Reads, "size": survey.Size}
	streamMeasures    = map[string]survey.Measure{"writes": survey.WrittenBytes, "size": survey.Size}
)

// showsKeysWithoutLogin reports whether a caller could read all data through this port anyway. Others must
// not see the keys of partitions, which can be secrets such as the tokens of logins.
func (s *Server) showsKeysWithoutLogin(r *http.Request) bool {
	return !s.env.Logins.Protected() && s.env.ServesData != nil && s.env.ServesData(r)
}

// top lists the heaviest partitions of one table or all.
func (s *Server) top(w http.ResponseWriter, r *http.Request) {
	by, known := partitionMeasures[r.FormValue("by")]
	if !known {
		fail(w, http.StatusBadRequest, "by: give writes, reads or size", "by")
		return
	}
	if top, ok := s.findTop(w, r, r.FormValue("table"), by); ok {
		answer(w, top)
	}
}

// topStreams lists the heaviest streams.
func (s *Server) topStreams(w http.ResponseWriter, r *http.Request) {
	by, known := streamMeasures[r.FormValue("by")]
	if !known {
		fail(w, http.StatusBadRequest, "by: give writes or size", "by")
		return
	}
	top, ok := s.findTop(w, r, "dunlin.events", by)
	if !ok {
		return
	}
	all := make([]client.HeavyStream, len(top.Partitions))
	for i, p := range top.Partitions {
		all[i] = client.HeavyStream{Name: p.Stream, Events: p.Count, Bytes: p.Bytes}
	}
	answer(w, struct {
		Streams []client.HeavyStream `json:"streams"`
	}{all})
}

// findTop asks the members, or responds with why it cannot.
func (s *Server) findTop(w http.ResponseWriter, r *http.Request, table string, by survey.Measure) (top client.Top, ok bool) {
	most := 20
	if text := r.FormValue("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > topMost {
			fail(w, http.StatusBadRequest, "limit: give a number from 1 to "+strconv.Itoa(topMost), "limit")
			return top, false
		}
		most = n
	}
	err := s.confirmRefusal(r.Context(), isNotFound, func() (err error) {
		top, err = s.env.Node.Top(r.Context(), table, by, most)
		return err
	})
	switch {
	case isNotFound(err):
		fail(w, http.StatusNotFound, err.Error()+": write a table as KEYSPACE.TABLE; buckets are in dunlin.kv, and streams in dunlin.events", "table")
	case err != nil:
		unavailable(w, err)
	}
	return top, err == nil
}
