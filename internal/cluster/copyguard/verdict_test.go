package copyguard

import "testing"

func TestVerdicts(t *testing.T) {
	one, two := []string{"a"}, []string{"a", "b"}
	describe := func(e *CopyError) string {
		switch {
		case e == nil:
			return "runs"
		case !e.Older:
			return "duplicate"
		case e.permanent:
			return "permanent"
		}
		return "older"
	}
	for _, tc := range []struct {
		name                   string
		evidence               evidence
		unconfirmed, confirmed string
	}{
		{"nobody responds", evidence{peers: 2}, "runs", "runs"},
		{"the original responds", evidence{peers: 2, accepted: 2, original: "a"}, "duplicate", "runs"},
		{"all peers reach the original", evidence{peers: 2, running: two}, "duplicate", "duplicate"},
		{"one says so, one accepts", evidence{peers: 2, accepted: 1, running: one}, "runs", "runs"},
		{"an older copy beside its original", evidence{peers: 4, accepted: 3, running: one, forked: one}, "duplicate", "runs"},
		{"one signed fork", evidence{peers: 4, accepted: 3, forked: one}, "permanent", "runs"},
		{"most have followed a fork", evidence{peers: 4, accepted: 1, forked: append(two, "c")}, "permanent", "permanent"},
		{"the only peer has followed a fork", evidence{peers: 1, forked: one}, "permanent", "permanent"},
		{"behind its own start", evidence{peers: 4, accepted: 3, behind: one}, "permanent", "permanent"},
		{"one claim, contradicted", evidence{peers: 2, accepted: 1, claims: one}, "runs", "runs"},
		{"the claim of the only peer", evidence{peers: 1, claims: one}, "older", "runs"},
		{"two claims", evidence{peers: 2, claims: two}, "permanent", "permanent"},
	} {
		if got := describe(tc.evidence.unconfirmedVerdict()); got != tc.unconfirmed {
			t.Errorf("%s, unconfirmed: %s, want %s", tc.name, got, tc.unconfirmed)
		}
		if got := describe(tc.evidence.confirmedVerdict()); got != tc.confirmed {
			t.Errorf("%s, confirmed: %s, want %s", tc.name, got, tc.confirmed)
		}
	}
}
