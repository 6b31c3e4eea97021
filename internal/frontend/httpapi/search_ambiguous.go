package httpapi

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	engine "github.com/dunlindb/dunlin/internal/query"
)

// refuseAmbiguous refuses a query whose selector on names has found nothing, and would select pushed
// lines in Loki. An alert on {stream="stderr"} would otherwise count 0 for ever. events are those of a log query.
func (s *search) refuseAmbiguous(ctx context.Context, events []engine.Event) error {
	if len(events) > 0 || s.Page.After != nil {
		return nil
	}
	matched := func(selector int) bool { return s.Metric != nil && s.options.Progress.Matched(selector) }
	for _, text := range s.Texts {
		for _, a := range causes.Ambiguities(text, s.Tenant, matched) {
			meant, err := s.meansPushed(ctx, a)
			switch {
			case meant:
				return problem.BadInput("query", a.Refusal)
			case err != nil && a.Likely:
				return err
			}
		}
	}
	return nil
}

// meansPushed reports whether a selector has pushed lines, and no stream with its name.
func (s *search) meansPushed(ctx context.Context, a causes.Ambiguity) (bool, error) {
	if !a.Likely {
		// The query has its result, which is most likely right. It must not wait long for a listing.
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer time.AfterFunc(s.sampleTime(), cancel).Stop()
	}
	call := s.describer(ctx)
	if a.ByName != "" {
		if exists, err := call.HasStream(ctx, a.ByName); exists || err != nil {
			return false, err
		}
	}
	return call.HasStream(ctx, a.ByLabel)
}
