package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// groupHandler serves consumer groups.
type groupHandler struct {
	store  *groupstore.Store // nil: this node has none
	logins *login.Logins
	input  *requestReader
	view   func() *schema.View
}

// routes admit every reader. The group's row decides the rest.
func (h *groupHandler) routes() []route {
	reader := need{access.Read, someGroup}
	return []route{
		{"GET /v1/groups", reader, h.serve("", (*groupCall).list)},
		{"GET /v1/groups/{group}", reader, h.serve("", (*groupCall).get)},
		{"PUT /v1/groups/{group}", reader, h.serve("create group", (*groupCall).create)},
		{"PATCH /v1/groups/{group}", reader, h.serve("set group", (*groupCall).set)},
		{"DELETE /v1/groups/{group}", reader, h.serve("drop group", (*groupCall).drop)},
		{"POST /v1/groups/{group}/seek", reader, h.serve("seek group", (*groupCall).seek)},
		{"POST /v1/groups/{group}/resume", reader, h.serve("resume group", (*groupCall).resume)},
		{"POST /v1/groups/{group}/pause", reader, h.serve("pause group", (*groupCall).pause)},
		{"POST /v1/groups/{group}/unpause", reader, h.serve("unpause group", (*groupCall).unpause)},
		{"POST /v1/groups/{group}/forget", reader, h.serve("replay dead letters", (*groupCall).forget)},
		{"POST /v1/groups/{group}/sync", reader, h.serve("", (*groupCall).sync)},
	}
}

func (c *groupCall) list() (any, error) {
	groups, err := c.store.List(c.r.Context(), c.timeout, func(row *groupstore.Row) bool { return c.admit(row) == nil })
	return map[string]any{"groups": groups}, err
}

func (c *groupCall) get() (any, error) {
	row, err := c.store.Get(c.r.Context(), c.name, c.timeout)
	if err != nil {
		return nil, err
	}
	if err := c.open(row); err != nil {
		return nil, err
	}
	g := c.store.Show(c.r.Context(), row)
	// A worker can name any stream, so the right to use the group does not cover the letters' texts.
	g.DeadLetters.Newest = slices.DeleteFunc(g.DeadLetters.Newest, func(l client.DeadLetter) bool { return c.checkRead(l.DeadLetterStream) != nil })
	return g, nil
}

// createdGroup is the response to a PUT.
type createdGroup struct {
	client.Group
	Created bool `json:"created"`
}

func (c *groupCall) create() (any, error) {
	var given client.GroupConfig
	if err := c.readJSON(&given); err != nil {
		return nil, err
	}
	c.noteUsers(given.Users)
	config, err := c.checkConfig(given)
	if err != nil {
		return nil, err
	}
	warnings := append(group.PrefixWarnings(config.Prefix), group.UserWarnings(config.Users, c.logins.HasUser)...)
	creator := c.w.caller.Name
	limited := creator
	if c.administers() {
		limited = ""
	}
	return c.store.Create(c.r.Context(), c.name, limited, c.timeout, func(row *groupstore.Row, at group.Stamp) (*group.State, any, error) {
		after, err := groupPosition("from", cmp.Or(given.From, "start"), &config, cursor.Part{}, c.view().EventSource(), at.Now)
		if err != nil {
			return nil, nil, err
		}
		response := createdGroup{Created: row == nil}
		if response.Created {
			row = &groupstore.Row{Name: c.name, State: group.New(config, creator, after, at)}
		} else if err := c.checkExisting(row, config); err != nil {
			return nil, nil, err
		}
		response.Group = c.store.Describe(row, at.Now)
		response.Warnings = warnings
		if response.Created {
			response.Warnings = append(c.cutoffWarnings(config.Prefix, after, at.Now), warnings...)
		}
		return row.State, response, nil
	})
}

// checkExisting refuses to create a group that exists, unless the caller may use it and has given its settings.
func (c *groupCall) checkExisting(row *groupstore.Row, config client.GroupConfig) error {
	if err := c.w.confineGroup(row); err != nil {
		return err
	}
	switch {
	case row.Unreadable != nil:
		return unreadableGroup(row)
	case c.admit(row) != nil: // its advice would be for access to a group that the caller did not mean
		return group.Errorf(group.Denied, "the name %q is taken, and %s may not use this consumer group: choose another name", c.name, c.user.Name)
	}
	return row.State.CheckSame(config)
}

// checkConfig returns the normalized configuration, if the caller may create such a group.
func (c *groupCall) checkConfig(given client.GroupConfig) (client.GroupConfig, error) {
	read := access.Grant{Right: access.Read, On: access.Streams(given.Prefix)}
	switch limit := c.input.limits.KeyBytes; {
	case len(given.Prefix) > limit:
		return given, &rows.TooLargeError{Field: "prefix", Limit: limit}
	case len(given.Type) > limit:
		return given, &rows.TooLargeError{Field: "type", Limit: limit}
	case strings.HasSuffix(given.Prefix, "*"): // such a group would pass all events by, and show no lag
		return given, problem.BadInput("prefix", "ends with a star, which is no wildcard here: leave it out")
	case c.user != nil && !c.user.May(&read):
		return given, c.user.Deny(read)
	}
	if err := c.w.tenant.CheckPrefix(given.Prefix, groupStreams); err != nil {
		return given, err
	}
	return group.Normalize(given)
}

func (c *groupCall) set() (any, error) {
	var change client.GroupChange
	if err := c.readJSON(&change); err != nil {
		return nil, err
	}
	c.noteChange(change)
	if err := c.checkStreamNames("dead_letter_streams", change.DeadLetterStreams...); err != nil {
		return nil, err
	}
	for _, stream := range change.DeadLetterStreams {
		if err := c.checkRead(stream); err != nil {
			return nil, err
		}
	}
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		if err := c.admitChange(state); err != nil {
			return nil, err
		}
		before := state.Config.Users
		letterStreams := state.LetterStreams
		if err := state.Set(change, at); err != nil {
			return nil, err
		}
		response := c.describe(state, at)
		response.Warnings = append(group.UserWarnings(change.Users, c.logins.HasUser), state.RemovalWarnings(before)...)
		response.Warnings = append(response.Warnings, state.LetterWarnings(letterStreams)...)
		return response, nil
	})
}

func (c *groupCall) drop() (any, error) {
	return c.store.Update(c.r.Context(), c.name, c.timeout, func(row *groupstore.Row, at group.Stamp) (*group.State, any, error) {
		if err := c.admit(row); err != nil {
			return nil, nil, err
		}
		// Whoever drops a group can create it again, and so lock its creator out.
		if err := c.admitChange(row.State); err != nil {
			return nil, nil, err
		}
		last := row.Describe(at.Now)
		if row.Unreadable == nil {
			c.notePosition(last, 0)
			last.Warnings = row.State.DropWarnings(c.name)
		}
		return nil, last, nil
	})
}

func (c *groupCall) seek() (any, error) {
	var seek client.GroupSeek
	if err := c.readJSON(&seek); err != nil {
		return nil, err
	}
	c.noteSeek(seek)
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		part := cursor.Part{Number: seek.Part, Of: len(state.Parts)}
		after, err := groupPosition("to", seek.To, &state.Config, part, c.view().EventSource(), at.Now)
		if err != nil {
			return nil, err
		}
		c.notePosition(state.Describe(c.name, at.Now), seek.Part)
		if err := state.Seek(seek.Part, after, at); err != nil {
			return nil, err
		}
		response := c.describe(state, at)
		response.Warnings = c.cutoffWarnings(state.Config.Prefix, after, at.Now)
		return response, nil
	})
}

func (c *groupCall) resume() (any, error) {
	var request struct {
		Part int `json:"part"`
	}
	if err := c.readJSON(&request); err != nil {
		return nil, err
	}
	c.notePart(request.Part)
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		resumed, err := state.Resume(request.Part, at)
		return client.GroupResumed{Parts: resumed}, err
	})
}

func (c *groupCall) pause() (any, error) {
	var request struct {
		Seconds int `json:"seconds"`
	}
	if err := c.readJSON(&request); err != nil {
		return nil, err
	}
	if request.Seconds != 0 {
		c.subject += fmt.Sprintf(" for %ds", request.Seconds)
	}
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		if err := state.PauseFor(request.Seconds, at); err != nil {
			return nil, err
		}
		return c.describe(state, at), nil
	})
}

func (c *groupCall) unpause() (any, error) {
	if err := c.readJSON(new(struct{})); err != nil {
		return nil, err
	}
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		wasPaused := state.Unpause(at)
		response := c.describe(state, at)
		if !wasPaused {
			response.Warnings = []string{"the group was not paused"}
		}
		return response, nil
	})
}

func (c *groupCall) forget() (any, error) {
	var request groupsync.Forget
	if err := c.readJSON(&request); err != nil {
		return nil, err
	}
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		return struct{}{}, state.Forget(request.Keys, at)
	})
}

func (c *groupCall) sync() (any, error) {
	var request groupsync.Request
	if err := c.readJSON(&request); err != nil {
		return nil, err
	}
	// The group records no stream that the worker cannot use. The worker learns of it from its first letter.
	if name := request.DeadLetter; name != nil && !c.mayAppend(*name) {
		request.DeadLetter = new("")
	}
	return c.update(func(state *group.State, at group.Stamp) (any, error) {
		for _, commit := range request.Parts {
			if err := checkCommit(state, commit, at.Now); err != nil {
				return nil, err
			}
		}
		return state.Sync(&request, at)
	})
}

// update changes the state of a group that the caller may use.
func (c *groupCall) update(change func(*group.State, group.Stamp) (response any, err error)) (any, error) {
	return c.store.Update(c.r.Context(), c.name, c.timeout, func(row *groupstore.Row, at group.Stamp) (*group.State, any, error) {
		if err := c.open(row); err != nil {
			return nil, nil, err
		}
		response, err := change(row.State, at)
		return row.State, response, err
	})
}
