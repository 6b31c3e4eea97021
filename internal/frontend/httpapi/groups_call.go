package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// groupBodyMax has room for 64 cursors that each contain the longest name of a stream.
const groupBodyMax = 4 << 20

// groupElementsMax limits all arrays of a body together, before they are decoded. It is above every
// valid body, so that one with a few items too many gets the message of its own limit.
const groupElementsMax = 2 * groupsync.ForgetMax

// groupCall is one request about consumer groups.
type groupCall struct {
	*groupHandler
	w       *answer
	r       *http.Request
	name    string
	timeout time.Duration
	user    *access.Role // nil: the cluster is open
	subject string       // of the audit line
	detail  string       // of that line
}

// serve makes a route's handler. change names the request in the audit log; if it is empty,
// only denials are logged.
func (h *groupHandler) serve(change string, handle func(*groupCall) (any, error)) func(*answer, *http.Request) error {
	return func(w *answer, r *http.Request) error {
		if err := h.checkReader(w, r, change); err != nil {
			return err
		}
		c, err := h.newCall(w, r)
		if err != nil {
			return err
		}
		response, err := handle(c)
		c.audit(change, err)
		if err != nil {
			return err
		}
		body, err := json.Marshal(response)
		if err != nil {
			return err
		}
		if err := w.hold(r.Context(), len(body)); err != nil {
			return err
		}
		return w.text(http.StatusOK, append(body, '\n'))
	}
}

// checkReader refuses a caller who may read no stream. A member of the group is told which
// prefix to ask for. Others do not learn whether the group exists.
func (h *groupHandler) checkReader(w *answer, r *http.Request, change string) error {
	name := r.PathValue("group")
	user := w.caller.Role()
	if user != nil && !user.MaySome(access.Read) && h.store != nil && group.CheckName(name) == nil {
		row, err := h.store.Get(r.Context(), name, 0)
		if err == nil && row.State != nil && row.State.HasMember(user) && w.confineGroup(row) == nil {
			return w.caller.Refuse(cmp.Or(change, "use group"), name, row.State.Admit(user))
		}
	}
	return w.caller.CheckSome(&w.grant)
}

func (h *groupHandler) newCall(w *answer, r *http.Request) (*groupCall, error) {
	q, err := h.input.request(r)
	if err != nil {
		return nil, err
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		if err := cmp.Or(refuseConditions(r.Header), refuseDates(r.Header)); err != nil {
			return nil, err
		}
	}
	name := r.PathValue("group")
	if err := group.CheckName(name); name != "" && err != nil {
		return nil, err
	}
	if h.store == nil {
		return nil, &problem.NotImplementedError{Detail: "this node has no consumer groups"}
	}
	c := &groupCall{groupHandler: h, w: w, r: r, name: name, timeout: q.timeout, subject: name}
	return c, c.identify()
}

// identify takes a snapshot of the caller's rights, which a conditional write can check without I/O.
func (c *groupCall) identify() error {
	c.user = nil
	if !c.logins.Protected() {
		return nil
	}
	if c.user = c.w.caller.Role(); c.user == nil {
		return login.ErrWrong
	}
	return nil
}

func (c *groupCall) administers() bool {
	administer := access.Administer()
	return c.user == nil || c.user.May(&administer)
}

func (c *groupCall) checkRead(stream string) error {
	read := access.Grant{Right: access.Read, On: access.Stream(stream)}
	if c.user != nil && !c.user.May(&read) {
		return c.user.Deny(read)
	}
	return c.w.tenant.CheckPrefix(stream, groupStreams)
}

func (c *groupCall) mayAppend(stream string) bool {
	write := access.Grant{Right: access.Append, On: access.Stream(stream)}
	if c.user != nil && !c.user.May(&write) {
		return false
	}
	return c.checkStreamNames("", stream) == nil && c.w.tenant.CheckAppend([]byte(stream)) == nil
}

func (c *groupCall) checkStreamNames(field string, names ...string) error {
	limit := c.input.limits.KeyBytes
	if slices.ContainsFunc(names, func(name string) bool { return len(name) > limit }) {
		return &rows.TooLargeError{Field: field, Limit: limit}
	}
	return nil
}

// describe returns the response to a change.
func (c *groupCall) describe(state *group.State, at group.Stamp) client.Group {
	return c.store.Describe(&groupstore.Row{Name: c.name, State: state}, at.Now)
}

// admit returns why the caller may not see a group.
func (c *groupCall) admit(row *groupstore.Row) error {
	if err := c.w.confineGroup(row); err != nil {
		return err
	}
	switch {
	case c.administers():
		return nil
	case row.Unreadable != nil:
		return unreadableGroup(row)
	}
	return row.State.Admit(c.user)
}

// confineGroup refuses a group that may have streams which the request's tenant hides. Its cursors and
// stalls name streams, and a worker whose tail hid events would commit past them.
func (w *answer) confineGroup(row *groupstore.Row) error {
	prefix := "" // an unreadable group may have any stream
	if row.Unreadable == nil {
		prefix = row.State.Config.Prefix
	}
	return w.tenant.CheckPrefix(prefix, groupStreams)
}

const groupStreams = "the streams of this consumer group"

// open is admit for a request that needs the group's state.
func (c *groupCall) open(row *groupstore.Row) error {
	if row.Unreadable != nil {
		return unreadableGroup(row)
	}
	return c.admit(row)
}

// admitChange is for a caller whom admit has accepted.
func (c *groupCall) admitChange(state *group.State) error {
	if c.administers() {
		return nil
	}
	return state.AdmitChange(c.user)
}

func unreadableGroup(row *groupstore.Row) error {
	return group.Errorf(group.Conflict, "the row of %q in dunlin.consumer_groups is not a valid group (%.200v): "+
		"an administrator can drop the group, or restore the table", row.Name, row.Unreadable)
}

func (c *groupCall) notePart(part int) {
	if part != 0 {
		c.subject += fmt.Sprintf(" part %d", part)
	}
}

func (c *groupCall) noteSeek(seek client.GroupSeek) {
	c.notePart(seek.Part)
	c.subject += " to " + problem.Printable(seek.To)
}

// notePosition records where a group, or a part other than 0, stood before a seek or a drop.
func (c *groupCall) notePosition(before client.Group, part int) {
	complete := before.Complete
	if part >= 1 && part <= len(before.Positions) {
		complete = before.Positions[part-1].Complete
	}
	c.detail = "was at the start"
	if complete.Unix() > 0 {
		c.detail = "was complete up to " + client.FormatTime(complete)
	}
}

// noteUsers also leaves a trace of a caller who tries names to learn from the warnings which exist.
func (c *groupCall) noteUsers(users []string) {
	if users != nil {
		c.subject += fmt.Sprintf(" users [%.4200s]", strings.Join(users, ", ")) // enough for every valid list
	}
}

func (c *groupCall) noteChange(change client.GroupChange) {
	if change.LeaseSeconds != 0 {
		c.subject += fmt.Sprintf(" lease %ds", change.LeaseSeconds)
	}
	if change.DeadLetterStreams != nil {
		c.subject += fmt.Sprintf(" dead-letter streams [%.4200s]", strings.Join(change.DeadLetterStreams, ", "))
	}
	c.noteUsers(change.Users)
}

func (c *groupCall) audit(change string, err error) {
	var failure client.Problem
	if err != nil {
		failure = problem.OfWrite(err)
	}
	switch {
	case failure.Denied():
		_ = c.w.caller.Refuse(cmp.Or(change, "use group"), c.subject, err) // it returns err
	case change == "":
	case err == nil, failure.MayHaveApplied:
		c.w.caller.AuditDetail(change, c.subject, c.detail, err)
	default:
		c.w.caller.AuditFailure(change, c.subject, err)
	}
}

// readJSON reads a body of one object, which has only known fields.
func (c *groupCall) readJSON(into any) error {
	if media, err := contentType(c.r.Header); err != nil || media != typeJSON {
		return &problem.MediaTypeError{Header: "Content-Type", Value: c.r.Header.Get("Content-Type"), Want: typeJSON}
	}
	body, err := c.input.readText(c.w, c.r, "body", groupBodyMax)
	if err != nil {
		return err
	}
	if !json.Valid(body) || !utf8.Valid(body) || !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return problem.BadInput("body", "must be one JSON object, in UTF-8")
	}
	if many, ok := errors.AsType[*loosejson.TooManyError](loosejson.CheckCounts(body, groupElementsMax)); ok {
		return problem.BadInput(cmp.Or(problem.Printable(many.Field), "body"), "has far too many items: /v1/openapi.yaml has the limits")
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return problem.BadInput(wrong.Field, "cannot be a JSON "+problem.Printable(wrong.Value)+": /v1/openapi.yaml has the types")
	}
	if err != nil {
		return problem.BadInput("body", "does not match /v1/openapi.yaml: "+problem.Printable(strings.TrimPrefix(err.Error(), "json: ")))
	}
	return c.identify() // again, since the body may have taken long
}
