package survey

import (
	"context"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/members"
)

// This file is about members of release 0.6, whose line filters miss most text that JSON has escaped (ADR 94).
// Such a member takes part in every search. Only for a text that may be escaped does its result prove nothing.

const whyNoEscapes = "runs release 0.6, and needs an upgrade to find the query's text where JSON has escaped it"

func (s Selection) mayMissEscapes() bool {
	program, err := logql.Compile(s.Program)
	return err == nil && program.MayMissEscapes()
}

// membersWithoutEscapes lists the members that are not known to decode escapes. The reply to a check has
// no place to say so. So it asks for a page of a search that all members have finished, which reads nothing.
func (k *Surveyor) membersWithoutEscapes(ctx context.Context, s Selection) (waiting []Waiting, err error) {
	view := k.env.View()
	if view == nil {
		return nil, nil // the check itself fails
	}
	finished := matchCursor{Positions: map[string][]byte{}}
	for _, id := range members.Of(view.Ring) {
		finished.Positions[id.String()] = nil
	}
	replies, err := ask[MatchPage](ctx, k, question{Matches: &matchQuestion{s, finished}})
	if err != nil {
		return nil, err
	}
	for _, r := range replies {
		switch page, err := r.Get(); {
		case err != nil:
			waiting = append(waiting, Waiting{Node: r.Member, Why: "does not respond"})
		case !page.DecodesEscapes:
			waiting = append(waiting, Waiting{Node: r.Member, Why: whyNoEscapes})
		}
	}
	return waiting, nil
}
