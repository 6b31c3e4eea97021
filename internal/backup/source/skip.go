package source

import (
	"context"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// compareSums asks the replicas about the windows that a request allows to skip. In the unchanged
// ones, enough replicas for the level each hold exactly the rows that earlier backups have recorded.
func (r *Reader) compareSums(ctx context.Context, q *protocol.Request, table *schema.TableView, level quorum.Level) (unchanged, changed []uint32) {
	if len(q.Recorded) == 0 {
		return nil, nil
	}
	visibility := segment.Visibility{Now: r.env.Now().Unix(), Floor: table.Floor, Dropped: len(table.Dropped)}
	request := coordinator.SumsRequest{Table: table, Windows: segment.Candidates(q.Previous, q.Recorded, visibility), Level: level}
	if len(request.Windows) == 0 {
		return nil, nil
	}
	request.First, request.Last = q.Span.Ranges()
	sums, err := r.env.Sums(ctx, &request)
	if err != nil {
		return nil, nil // the span is read, and that reports whatever fault remains
	}
	for _, window := range request.Windows {
		sum, known := sums[window]
		if known && segment.Sum(sum) == q.Recorded[window] {
			unchanged = append(unchanged, window)
		} else {
			changed = append(changed, window)
		}
	}
	return unchanged, changed
}
