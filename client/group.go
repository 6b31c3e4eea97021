package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// CreateGroup creates a consumer group. If the group exists with the same configuration, apart from
// From, it keeps its cursors and created is false. That is also the result of a retry whose first
// response was lost. Another configuration is a *Problem with status 409.
func (c *Client) CreateGroup(ctx context.Context, name string, cfg GroupConfig) (g Group, created bool, err error) {
	cfg.From = cmp.Or(cfg.From, "start") // a node of release 0.7 would begin at "now"
	response, err := parsed[struct {
		Group
		Created bool `json:"created"`
	}](c.doGroup(ctx, &request{method: http.MethodPut}, name, cfg))
	return response.Group, response.Created, err
}

// Group describes a consumer group, with all its parts.
func (c *Client) Group(ctx context.Context, name string) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodGet}, name, nil))
}

// Groups lists the consumer groups that the user may use, by name.
func (c *Client) Groups(ctx context.Context) ([]Group, error) {
	list, err := parsed[struct{ Groups []Group }](c.do(ctx, &request{method: http.MethodGet, path: "/v1/groups"}))
	return list.Groups, err
}

// SetGroup changes a consumer group's settings. Only its creator and administrators may.
func (c *Client) SetGroup(ctx context.Context, name string, change GroupChange) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPatch}, name, change))
}

// SeekGroup moves cursors, to repeat events or to skip them. Running workers follow at their next sync.
func (c *Client) SeekGroup(ctx context.Context, name string, seek GroupSeek) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPost, path: "/seek"}, name, seek))
}

// ResumeGroup gives a new budget of dead letters to a part that waits at its limit, or with 0 to all
// such parts.
func (c *Client) ResumeGroup(ctx context.Context, name string, part int) (GroupResumed, error) {
	return parsed[GroupResumed](c.doGroup(ctx, &request{method: http.MethodPost, path: "/resume"}, name, map[string]int{"part": part}))
}

// DropGroup deletes a consumer group, which ends its workers, and returns its last state. If
// that response is lost, the result is the state just before the drop.
func (c *Client) DropGroup(ctx context.Context, name string) (Group, error) {
	before, readErr := c.Group(ctx, name)
	if readErr != nil && !rejected(readErr) { // an unreadable group can still be dropped
		return Group{}, readErr
	}
	last, err := parsed[Group](c.doGroup(ctx, &request{method: http.MethodDelete}, name, nil))
	if p, ok := errors.AsType[*Problem](err); ok && p.Status == http.StatusNotFound && !foreign(err) && readErr == nil {
		return before, nil
	}
	return last, err
}

var errNoGroupName = errors.New("client: the name of the consumer group is empty")

// doGroup sends a request whose path is relative to a group, with a JSON body unless that is nil.
func (c *Client) doGroup(ctx context.Context, r *request, name string, body any) (_ *answer, err error) {
	if name == "" {
		return nil, errNoGroupName
	}
	// The name goes into the path, where a proxy would resolve "a/../..". The error is the one that a node gives.
	if err := groupsync.CheckName(name); err != nil {
		return nil, &Problem{
			Type: "urn:dunlin:problem:bad-input", Title: "The request is not valid",
			Status: http.StatusBadRequest, Field: "group", Detail: err.Error(),
		}
	}
	r.path = "/v1/groups/" + name + r.path
	if body != nil {
		r.header = map[string]string{"Content-Type": "application/json"}
		if r.body, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("client: %w", err)
		}
	}
	return c.do(ctx, r)
}
