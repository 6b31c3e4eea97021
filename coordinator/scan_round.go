package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// scanRound is one step of a scan: it asks each node once about all the ranges that it needs of it.
type scanRound struct {
	*driver[wire.ScanRequest, wire.ScanAnswer]
	request wire.ScanRequest // for all nodes together: its ranges and its limit are divided among them
	opening wire.ScanCost    // the limit of those that are asked about the first range
}

type scanCall = call[wire.ScanRequest, wire.ScanAnswer]

// ask runs a round. It returns when each range of the request has its level.
func (s *scanner) ask(ctx context.Context, request wire.ScanRequest) (_ *scanRound, err error) {
	ctx, cancel := context.WithCancel(ctx) // the next round need not compete with what is left of this one
	defer cancel()
	c := s.c
	deadline, _ := ctx.Deadline()
	r := &scanRound{request: request}
	r.driver, err = newDriver(ctx, s.execution, target{level: s.level, ranges: request.Ranges}, fanoutSpec[wire.ScanRequest, wire.ScanAnswer]{
		Config:     fanout.Config{Digests: !request.Raw},
		build:      r.buildRequest,
		send:       c.env.Peers.Scan,
		hedgeDelay: max(c.cfg.HedgeDelay, min(2*c.scanLatencies.of(request.Table), time.Until(deadline)/3)),
		ownLimit:   request.Indexed > 0, // while the index is being built
	})
	if err != nil {
		return nil, err
	}
	defer r.stop()
	r.request.Digest = !request.Raw && slices.ContainsFunc(r.machine.Sets(), func(s fanout.Set) bool { return !s.Quorum.Single() })
	var longest time.Duration
	err = r.wait(func(c *scanCall) {
		longest = max(longest, c.latency)
		r.rejectUnreadable(c, c.response.Missing, "a range is in quarantine on a replica: part of the table is unreadable")
	})
	if err != nil {
		return nil, err
	}
	c.scanLatencies.note(request.Table, longest)
	return r, nil
}

// buildRequest gives a node its part of the limit. All that have the first range get the same, so that
// they end at the same row of it: then a round always makes progress.
func (r *scanRound) buildRequest(to fanout.Request) wire.ScanRequest {
	request := r.request
	total := request.Ranges.Len()
	if to.ID == 0 {
		most := 0
		set := &r.machine.Sets()[0]
		for i := range set.Asked().All() {
			ranges, _ := r.machine.Ranges(set.Request(i))
			most = max(most, ranges.Len())
		}
		r.opening = portion(request.Limit, most, total)
	}
	request.Ranges, request.Data = r.machine.Ranges(to.ID)
	request.Limit = portion(request.Limit, request.Ranges.Len(), total)
	if request.Ranges.Has(request.First.Range()) {
		request.Limit = r.opening
	}
	return request
}

// nonEmpty returns the ranges that are not known to be empty.
func (r *scanRound) nonEmpty() (all token.Set) {
	for c := range r.responses() {
		all = all.Or(c.response.Open)
		for i := range c.response.Parts {
			all.Add(c.response.Parts[i].Range)
		}
	}
	return all.And(r.request.Ranges)
}

// findings are what a quorum has found in one range.
type findings struct {
	set   int // the index of its replica set
	from  []ring.NodeID
	found []sieve.Found
	data  sieve.Found // one of them that has entries
}

// look puts the findings of a range into f, whose memory it reuses.
func (r *scanRound) look(id token.RangeID, f *findings) {
	sets := r.machine.Sets()
	*f = findings{from: f.from[:0], found: f.found[:0]}
	for !sets[f.set].Ranges.Has(id) {
		f.set++
	}
	set := &sets[f.set]
	responders, withData := set.Responders()
	for i := range responders.All() {
		c := r.calls[set.Request(i)]
		found := sieve.In(&c.response, id)
		f.from = append(f.from, c.to)
		f.found = append(f.found, found)
		if i == withData {
			f.data = found
		}
	}
}

func (f *findings) agree() bool {
	return !slices.ContainsFunc(f.found[1:], func(o sieve.Found) bool { return !o.Equal(f.found[0]) })
}

// open reports whether a limit has ended any of them.
func (f *findings) open() bool {
	return slices.ContainsFunc(f.found, func(o sieve.Found) bool { return o.Open })
}

// cost is that of the replica that has looked at most.
func (f *findings) cost() (most wire.ScanCost) {
	for _, o := range f.found {
		if o.ScanPart != nil && o.Cost.Looks > most.Looks {
			most = o.Cost
		}
	}
	return most
}

// farthest is where the replica has ended that has come farthest.
func (f *findings) farthest() (end wire.ScanPosition) {
	for _, o := range f.found {
		if o.ScanPart != nil && sieve.Compare(&o.End, &end) > 0 {
			end = o.End
		}
	}
	return end
}
