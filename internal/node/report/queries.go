package report

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/query/running"
)

// queriesTimeout is short, because the other members' queries grow old while one member hangs.
const queriesTimeout = 2 * time.Second

// queriesRequest is the body of a CallQueries. The response has the queries that were listed or canceled.
type queriesRequest struct {
	Cancel string `json:"cancel,omitempty"` // the id of a query; empty: list all queries
}

// Queries asks all members for the queries that they coordinate.
func (r *Reporter) Queries(ctx context.Context) (running.List, error) {
	return r.askQueries(ctx, queriesRequest{})
}

// CancelQuery asks all members to cancel the query with an id. The list has that query, if a member had it.
func (r *Reporter) CancelQuery(ctx context.Context, id string) (running.List, error) {
	return r.askQueries(ctx, queriesRequest{Cancel: id})
}

func (r *Reporter) localQueries(body []byte) ([]running.Query, error) {
	var request queriesRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, fmt.Errorf("the request cannot be read: %w", err)
	}
	if request.Cancel != "" {
		return r.Running.Cancel(request.Cancel), nil
	}
	return r.Running.Queries(), nil
}

func (r *Reporter) askQueries(ctx context.Context, request queriesRequest) (running.List, error) {
	v := r.env.View()
	if v == nil {
		return running.List{}, errNoMember
	}
	body, err := json.Marshal(request)
	if err != nil {
		return running.List{}, err
	}
	list := running.List{Queries: []running.Query{}}
	for _, reply := range ask[[]running.Query](ctx, r, v, queriesTimeout, CallQueries, body) {
		queries, err := reply.Get()
		if err != nil {
			list.Missing = append(list.Missing, running.Missing{Node: reply.Member.String(), Reason: err.Error()})
		}
		for _, q := range queries {
			q.Node = reply.Member.String()
			list.Queries = append(list.Queries, q)
		}
	}
	list.Sort()
	return list, nil
}
