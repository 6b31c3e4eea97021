package httpapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
)

// filteringRoutes cover many streams, and leave out those that the request's tenant hides, also from
// their cursors. Add a route only with a test of that.
var filteringRoutes = append([]string{
	"GET /v1/streams",
	"GET /v1/events",
	"POST /v1/erasure/begin", // it refuses a stream or a prefix that the tenant hides
	"POST /v1/erasure/search",
	"POST /v1/erasure/delete",
	"POST /v1/erasure/finish",
	"POST /v1/erasure/check",
	"GET /v1/erasures",
	scrapeRoute,
	"GET " + lokiPath + "tail",
}, searchPatterns()...)

func searchPatterns() (patterns []string) {
	for _, at := range searchRoutes {
		patterns = append(patterns, "GET "+lokiPath+at.path, "POST "+lokiPath+at.path)
	}
	return patterns
}

// confine applies the tenant header before any handler runs. A route that this function does not know
// how to confine refuses the header, so a new route cannot leak by an omission.
func (w *answer) confine(r *http.Request, n need) (err error) {
	if n.on == nothing || n.on == values { // they reach no stream
		return nil
	}
	w.tenant, err = tenancy.Of(r.Header)
	if err != nil || w.tenant.Name() == "" {
		return err
	}
	switch {
	case n.on == eachLine:
		return nil // allowedOn checks each line's tenant with its permission
	case n.on == eachItem:
		return nil // planEventRead checks each item's tenant
	case n.on == someGroup:
		return nil // and groupCall.admit each group's
	case n == need{access.Append, oneStream}:
		return w.tenant.CheckAppend([]byte(w.grant.On.Stream))
	case n.on == oneStream:
		return w.tenant.CheckStream([]byte(w.grant.On.Stream))
	case slices.Contains(filteringRoutes, r.Pattern):
		return nil
	case n.on == prefix:
		return w.tenant.CheckPrefix(parameter(r.URL.RawQuery, "prefix"), "the streams of this prefix")
	}
	return tenancy.ErrUnconfined
}

// listVisible returns a page of the streams that the request's tenant does not hide.
//
// A page's cursor is a name too. If that name is hidden, the page ends at its last visible stream.
// A page without a visible stream has no such end, so the listing continues after the hidden tenant.
func (w *answer) listVisible(ctx context.Context, request coordinator.ListRequest) (*coordinator.ListResult, error) {
	for {
		page, err := w.api.env.Coordinator.List(ctx, &request)
		if err != nil {
			return nil, err
		}
		page.Partitions = slices.DeleteFunc(page.Partitions, func(p coordinator.Listed) bool { return w.tenant.Hides(p.Name) })
		if !w.tenant.Hides(page.Next) {
			return page, nil
		}
		if n := len(page.Partitions); n > 0 {
			page.Next = page.Partitions[n-1].Name
			return page, nil
		}
		request.After = tenancy.Past(page.Next)
	}
}
