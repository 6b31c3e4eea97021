package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// StalenessSource collects what all members have measured of a table: *report.Reporter.
type StalenessSource interface {
	// Staleness may fail with a *schema.NotFoundError.
	Staleness(ctx context.Context, table string, window time.Duration) (*staleness.Cluster, error)
}

func (s *Server) staleness(w http.ResponseWriter, r *http.Request) {
	if !knownParameters(w, r, "table", "stale", "percentile", "survive", "window") {
		return
	}
	query := r.URL.Query()
	goal, window, field, err := parseStalenessQuery(query)
	if err != nil {
		fail(w, http.StatusBadRequest, field+": "+err.Error(), field)
		return
	}
	var cluster *staleness.Cluster
	err = s.confirmRefusal(r.Context(), isNotFound, func() (err error) {
		cluster, err = s.env.Staleness.Staleness(r.Context(), cmp.Or(query.Get("table"), schema.BuiltinKeyspace+".events"), window)
		return err
	})
	switch {
	case isNotFound(err):
		fail(w, http.StatusNotFound, err.Error(), "table")
	case err != nil:
		unavailable(w, err)
	default:
		answer(w, staleness.Advise(cluster, goal))
	}
}

// parseStalenessQuery fills in the defaults. With an error, field names the parameter.
func parseStalenessQuery(query url.Values) (goal staleness.Goal, window time.Duration, field string, err error) {
	goal = staleness.Goal{Percentile: staleness.DefaultPercentile, Survive: staleness.DefaultSurvive}
	window = staleness.MaxWindow
	if query.Has("stale") {
		goal.Stale, err = units.ParseDuration(query.Get("stale"))
		if err != nil || goal.Stale < 0 {
			return goal, 0, "stale", errors.New("give a duration such as 50ms, or 0 for reads that are never stale")
		}
	}
	if query.Has("percentile") {
		goal.Percentile, err = strconv.ParseFloat(query.Get("percentile"), 64)
		inRange := goal.Percentile >= 50 && goal.Percentile <= staleness.MaxPercentile // NaN is not
		if err != nil || !inRange {
			return goal, 0, "percentile", fmt.Errorf("give a number from 50 to %v, such as 99.9", staleness.MaxPercentile)
		}
	}
	if query.Has("survive") {
		goal.Survive, err = strconv.Atoi(query.Get("survive"))
		if err != nil || goal.Survive < 0 {
			return goal, 0, "survive", errors.New("give a number of nodes, 0 or more")
		}
	}
	if query.Has("window") {
		window, err = units.ParseDuration(query.Get("window"))
		if err != nil || window < staleness.MinWindow || window > staleness.MaxWindow {
			return goal, 0, "window", fmt.Errorf("give a duration from %s to %s", units.FormatDuration(staleness.MinWindow), units.FormatDuration(staleness.MaxWindow))
		}
	}
	return goal, window, "", nil
}
