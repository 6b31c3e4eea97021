package survey

import (
	"context"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

// synopsesRequest asks for a backfill.Member.
type synopsesRequest struct {
	Rate int64 `json:"rate,omitempty"`
}

// Synopses asks all members which of their sealed events lack synopses. With a positive rate, in bytes
// a second, each member also rewrites those for the next minute.
func (k *Surveyor) Synopses(ctx context.Context, rate int64) (report backfill.Report, err error) {
	replies, err := ask[backfill.Member](ctx, k, question{Synopses: &synopsesRequest{Rate: rate}})
	for _, r := range replies {
		member, silent := r.Get()
		if silent != nil {
			member.Error = silent.Error()
		}
		member.Node = r.Member.String()
		report.Members = append(report.Members, member)
	}
	return report, err
}
