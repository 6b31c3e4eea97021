package admin

import (
	"net/http"
	"strconv"

	"github.com/dunlindb/dunlin/client"
)

// topMost is how many streams may be asked for.
const topMost = 1000

// topStreams lists the heaviest streams: by=writes or by=size.
func (s *Server) topStreams(w http.ResponseWriter, r *http.Request) {
	by, most := r.FormValue("by"), 20
	if text := r.FormValue("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > topMost {
			fail(w, http.StatusBadRequest, "limit: give a number from 1 to "+strconv.Itoa(topMost), "limit")
			return
		}
		most = n
	}
	if by != "writes" && by != "size" {
		fail(w, http.StatusBadRequest, "by: give writes or size", "by")
		return
	}
	all, err := s.env.Node.HeaviestStreams(r.Context(), by == "writes", most)
	respond(w, struct {
		Streams []client.HeavyStream `json:"streams"`
	}{all}, err, unavailable)
}
