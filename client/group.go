package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/groupsync"
)

// GroupConfig defines a consumer group. Only its users and lease can be changed later.
type GroupConfig struct {
	Prefix string `json:"prefix"`         // of the streams; empty: all streams
	Type   string `json:"type,omitempty"` // of the events; empty: any
	// Parts is the most workers that can share the work: 1 to 64, by default 8.
	Parts int `json:"parts,omitempty"`
	// From is where the group begins: "start", an RFC 3339 time, or "now", the default.
	From string `json:"from,omitempty"`
	// Level is that of the workers' tails: each_quorum, the default, quorum, local_quorum or all.
	Level string `json:"r,omitempty"`
	// LeaseSeconds is how long a silent worker keeps its parts: 15 to 600, by default 30.
	LeaseSeconds int `json:"lease_seconds,omitempty"`
	// Users are the users and roles that may use the group, beside its creator and administrators.
	Users []string `json:"users,omitempty"`
}

// Group is a consumer group and its progress.
type Group struct {
	Name string `json:"name"`
	GroupConfig
	Creator      string `json:"creator,omitempty"`
	Workers      int    `json:"workers"` // whose lease has not ended
	UnownedParts int    `json:"unowned_parts"`
	// StalledParts counts the parts that have a Stall.
	StalledParts int `json:"stalled_parts,omitempty"`
	// GroupProgress has the worst values of all parts.
	GroupProgress
	// Waiting is nil if the number is unknown. In a list of groups, a part that has a worker and is
	// less than 15 s behind counts as 0. The responses to changes of a group have no number.
	Waiting *GroupWaiting `json:"waiting,omitempty"`
	// Overtaken is set for 7 days after retention has overtaken the group, or until a seek of all its parts.
	Overtaken *GroupOvertaken `json:"overtaken,omitempty"`
	// Pause is nil unless the group is paused.
	Pause *GroupPause `json:"pause,omitempty"`
	// RetentionSeconds is the shortest retention period of the group's streams; 0: unlimited.
	RetentionSeconds int64 `json:"retention_seconds,omitempty"`
	// DeadLetters is nil in the responses to changes of a group, and in those of release 0.6.
	DeadLetters *GroupDeadLetters `json:"dead_letters,omitempty"`
	// Positions has every part. A list of groups leaves it out.
	Positions []GroupPosition `json:"positions,omitempty"`
	// Unreadable says why the group's row cannot be decoded. Then only Name is set beside it.
	Unreadable string `json:"unreadable,omitempty"`
	// Warnings are set by CreateGroup, SetGroup and SeekGroup, for settings that are probably mistakes
	// and for a position before a retention cutoff.
	Warnings []string `json:"warnings,omitempty"`
}

// GroupProgress says how far a consumer group, or one of its parts, has come.
type GroupProgress struct {
	// Complete is the committed watermark: no event that was written up to then is still to come.
	Complete time.Time `json:"complete,omitzero"`
	// LagSeconds is the age of Complete, or for a cursor at "start" the time since it was put there.
	LagSeconds float64 `json:"lag_seconds"`
	// ProgressAgeSeconds is the time since the cursor has changed. A worker moves it without events too.
	ProgressAgeSeconds float64 `json:"progress_age_seconds"`
}

// GroupPosition is the state of one part of a consumer group.
type GroupPosition struct {
	Part   int    `json:"part"`             // from 1
	Worker string `json:"worker,omitempty"` // empty: the part has no owner
	After  string `json:"after"`            // the committed cursor
	GroupProgress
	// Stall is nil unless a worker has reported why the cursor does not move.
	Stall *GroupStall `json:"stall,omitempty"`
}

// GroupStall says why a part does not move. Apart from Advice, its texts are the worker's, and may
// have any character.
type GroupStall struct {
	// Reason is "running", "failing", "bad_event", "dead_letter_limit", "dead_letter_refused",
	// "retry_later" or "crashed". Later workers may report others.
	Reason   string    `json:"reason"`
	Since    time.Time `json:"since"` // when the first attempt began
	Attempts int       `json:"attempts"`
	Error    string    `json:"error,omitempty"` // the last one, cut to 1 KiB
	// Stream and ID are those of the batch's first event.
	Stream string `json:"stream"`
	ID     string `json:"id"`
	Events int    `json:"events"` // in the batch
	// Advice says what to do, in sentences.
	Advice string `json:"advice"`
}

// GroupChange changes the settings of a consumer group.
type GroupChange struct {
	// Users replaces the group's users. Nil keeps them, and an empty slice removes all.
	Users []string `json:"users,omitzero"`
	// LeaseSeconds applies to each worker from its next sync. 0 keeps the lease.
	LeaseSeconds int `json:"lease_seconds,omitempty"`
	// DeadLetterStreams replaces the streams in which the group's dead letters are counted, for workers that
	// do not name their stream. Nil keeps them. It needs feature level 9.
	DeadLetterStreams []string `json:"dead_letter_streams,omitzero"`
}

// GroupSeek moves the cursors of a consumer group.
type GroupSeek struct {
	To   string `json:"to"`             // "start", "now", an RFC 3339 time, or a cursor of Part
	Part int    `json:"part,omitempty"` // 0: all parts
}

// CreateGroup creates a consumer group. If the group exists with the same configuration, apart from
// From, it keeps its cursors and created is false. That is also the result of a retry whose first
// response was lost. Another configuration is a *Problem with status 409.
func (c *Client) CreateGroup(ctx context.Context, name string, cfg GroupConfig) (g Group, created bool, err error) {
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
// Changing the lease needs feature level 7, and a node of release 0.4 responds with status 405.
func (c *Client) SetGroup(ctx context.Context, name string, change GroupChange) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPatch}, name, change))
}

// SeekGroup moves cursors, to repeat events or to skip them. Running workers follow at their next sync.
func (c *Client) SeekGroup(ctx context.Context, name string, seek GroupSeek) (Group, error) {
	return parsed[Group](c.doGroup(ctx, &request{method: http.MethodPost, path: "/seek"}, name, seek))
}

// GroupResumed is the result of ResumeGroup.
type GroupResumed struct {
	// Parts were waiting at their limit. A retry whose first response was lost finds none.
	Parts []int `json:"parts"`
}

// ResumeGroup gives a new budget of dead letters to a part that waits at its limit, or with 0 to all
// such parts. A node of release 0.5 responds with status 404.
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
