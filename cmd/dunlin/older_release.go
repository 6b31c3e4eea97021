package main

import (
	"errors"
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/oldtext"
)

// restatedError replaces the message of an error, and keeps the node's response for -o json.
type restatedError struct {
	message string
	cause   error
}

func (e *restatedError) Error() string { return e.message }
func (e *restatedError) Unwrap() error { return e.cause }

// explainMissingGroups replaces the 404 of a node that does not know the routes of groups.
func explainMissingGroups(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if ok && p.Status == http.StatusNotFound && oldtext.LacksGroups(p.Detail) {
		return &restatedError{"this node runs an older release, which has no consumer groups: upgrade all members first", err}
	}
	if ok && p.Status == http.StatusMethodNotAllowed && oldtext.LacksGroupChanges(p.Detail) {
		return &restatedError{"this node runs an older release, which cannot change a group: upgrade all members first", err}
	}
	return err
}

// explainMissingResume replaces the 404 of a node that knows a group, and not the route.
func explainMissingResume(err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound {
		return errors.New("this node runs an older release, which cannot resume a part: ask an upgraded node, or raise the workers' --dead-letter-limit")
	}
	return err
}

// explainMissingPauses is the same for the routes of a pause.
func explainMissingPauses(err error) error {
	if hasStatus(err, http.StatusNotFound) {
		return errors.New("this node runs an older release, which cannot pause a group: upgrade all members first, or stop the workers")
	}
	return err
}

// explainMissingLetterStreams replaces the 400 of a node that does not record dead-letter streams.
func explainMissingLetterStreams(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if ok && p.Status == http.StatusBadRequest && oldtext.LacksLetterStreams(p.Detail) {
		return &restatedError{"this node runs an older release, which counts no dead letters: upgrade all members first", err}
	}
	return err
}

// explainMissingLimits replaces the 400 of a node that does not know write rate limits.
func explainMissingLimits(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if ok && p.Status == http.StatusBadRequest && oldtext.LacksWriteRate(p.Detail) {
		return &restatedError{"this node runs an older release, which has no write rate limits: upgrade all members first", err}
	}
	return err
}

// explainMissingRules replaces the 404 of a node that does not know the route.
func explainMissingRules(err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound && p.Field == "" {
		return errors.New("this node runs an older release, which has no retention rules: upgrade all members first")
	}
	return err
}

// explainMissingQueries replaces the 404 of a node that does not know the routes of running queries.
func explainMissingQueries(err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound && p.Field == "" {
		return &restatedError{"this node runs an older release, which cannot list or cancel queries: ask an upgraded node", err}
	}
	return err
}

// explainMissingClock replaces the 404 of a node that does not know the routes of clocks.
func explainMissingClock(err error) error {
	if isStatus(err, http.StatusNotFound) {
		return &restatedError{`this node runs release 0.6 or earlier: ask an upgraded member, or use "dunlin doctor"`, err}
	}
	return err
}

// explainMissingSynopses replaces the 404 of a node that does not know the routes of synopses.
func explainMissingSynopses(err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound {
		return &restatedError{"this node runs an older release, which has no synopses: upgrade all members first", err}
	}
	return err
}
