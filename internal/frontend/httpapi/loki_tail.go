package httpapi

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/livetail"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// lokiTail serves Loki's live tail.
func (a *API) lokiTail(w *answer, r *http.Request) error {
	form, err := a.input.readForm(w, r)
	if err != nil {
		return err
	}
	history, delay, err := loki.ParseTail(form)
	if err != nil {
		return err
	}
	if w.level == "" && history.Get("r") == "" { // for the history too, so that no event falls between the two
		history.Set("r", tail.DefaultLevel.String())
	}
	followed, err := a.followedQuery(w, r, history)
	if err != nil {
		return err
	}
	followed.Search.ReadFlags(r.Header.Get(loki.FlagsHeader))
	level, err := lokiLevel(w.level, followed.Search.Level)
	if err != nil {
		return err
	}
	if err := a.checkTailLevel(level); err != nil {
		return err
	}
	if !livetail.IsUpgrade(r) {
		w.Header().Set("Upgrade", "websocket")
		w.problem(r, problem.New("bad-input", http.StatusUpgradeRequired,
			"the live tail is a WebSocket over HTTP/1.1: let proxies pass the header Upgrade, or use GET /v1/events?query="))
		return nil
	}
	allowed := func() error { return checkStillReadable(&w.caller, followed.Readable) }
	return livetail.Serve(a.tails, following{w, allowed}, r, &livetail.Request{
		Tail:  tail.Request{Query: followed, Level: level, Holder: w.holder},
		Delay: delay, Allowed: allowed, Panics: a.env.Panics,
		History:  func(send func([]engine.Event) error) error { return a.tailHistory(w, r, history, send) },
		Upgraded: func() { w.status = http.StatusSwitchingProtocols },
	})
}

// tailHistory runs a tail's search like any other. The search has a holder of its own, so that the
// tail does not keep a place in the queue of queries, nor the memory of the result.
func (a *API) tailHistory(of *answer, tailRequest *http.Request, form url.Values, send func([]engine.Event) error) error {
	r := tailRequest.Clone(tailRequest.Context())
	r.URL.RawQuery, r.ContentLength = form.Encode(), 0
	w := a.newAnswer(of.ResponseWriter, r)
	defer w.holder.Close()
	w.caller, w.tenant, w.level = of.caller, of.tenant, of.level
	if w.caller.Name != "" {
		w.holder.For(w.caller.Name)
	}
	s := &search{handler: a.queries, w: w, r: r, route: loki.Range, began: time.Now(), forTail: true}
	if err := s.prepare(); err != nil {
		return err
	}
	s.warnOfCutoff() // in the headers of the handshake, because Loki's messages have no place for it
	result, err := s.run()
	if err != nil {
		return err
	}
	w.holder.OnEnd(func() { w.rc.SetWriteDeadline(time.Unix(1, 0)) })
	w.holder.Wait() // for the client: if others need the memory, they may end the tail
	return send(result.events)
}

// history is logs for a live tail.
func (s *search) history(ctx context.Context) (*searchResult, error) {
	page, err := s.page(ctx, s.Programs[0], true)
	if err != nil {
		return nil, err
	}
	if err := s.refuseAmbiguous(ctx, page.Events); err != nil {
		return nil, err
	}
	return &searchResult{events: page.Events}, s.checkComplete(page)
}
