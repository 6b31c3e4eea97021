package httpapi

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	engine "github.com/dunlindb/dunlin/internal/query"
)

func readGrant(on access.Scope) *access.Grant { return &access.Grant{Right: access.Read, On: on} }

// readable returns the streams that the caller may read; nil: all. It refuses a selector that names
// only forbidden streams, because an empty result would say that those have no events.
func (w *answer) readable(programs []*logql.Program) (*engine.Streams, error) {
	all := readGrant(access.Streams(""))
	role := w.caller.Role()
	if role == nil || role.May(all) {
		return nil, w.caller.Check(all)
	}
	mayRead := func(name string) bool { return role.May(readGrant(access.Stream(name))) }
	for _, program := range programs {
		names, _ := program.Streams()
		if len(names) == 0 || slices.ContainsFunc(names, mayRead) {
			continue
		}
		if err := w.caller.Check(readGrant(access.Stream(names[0]))); err != nil {
			return nil, err
		}
	}
	names, prefixes := role.Streams(access.Read)
	return &engine.Streams{Names: names, Prefixes: prefixes}, nil
}

// rightsCheckInterval is how long a query may outlast its user's right.
const rightsCheckInterval = time.Second

// watchRights cancels the query when its user loses a right that the query has begun with. A query
// may run for an hour, and would otherwise keep its permit and report its progress to a dropped user.
func (s *search) watchRights(ctx context.Context, cancelQuery context.CancelCauseFunc) (stop func()) {
	caller := s.w.caller // a copy, because a check updates the caller's cached role
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		err := s.handler.panics.Do(panics.HTTP, func() (lost error) {
			for lost == nil && conc.Sleep(ctx, rightsCheckInterval) == nil {
				lost = checkStillReadable(&caller, s.options.Readable)
			}
			return lost
		})
		if err != nil {
			cancelQuery(err)
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// checkStillReadable checks that the caller has lost none of the streams that readable has returned.
func checkStillReadable(caller *login.Caller, streams *engine.Streams) error {
	for _, scope := range scopesOf(streams) {
		if err := caller.Check(readGrant(scope)); err != nil {
			return err
		}
	}
	return nil
}

func scopesOf(streams *engine.Streams) (scopes []access.Scope) {
	if streams == nil {
		return []access.Scope{access.Streams("")}
	}
	for _, name := range streams.Names {
		scopes = append(scopes, access.Stream(name))
	}
	for _, prefix := range streams.Prefixes {
		scopes = append(scopes, access.Streams(prefix))
	}
	return scopes
}
