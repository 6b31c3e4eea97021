package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// lossAdvice ends the message of a read that damage has failed.
const lossAdvice = `; if no replica has it, see "dunlin repair accept-loss"`

// readGuard keeps reads from serving damaged data, and puts the damage that they find in quarantine.
type readGuard struct {
	quarantine *quarantine.Set
	corrupt    prometheus.Counter
	logger     *slog.Logger
}

// withGaps reads with the gaps that there are. If these changed meanwhile, something may
// have been dropped under the read, which begins again.
//
// A panic in the read fails only its request, so the read must close what it opens with defer.
func (g *readGuard) withGaps(gaps *storage.Gaps, read func() error) (err error) {
	for {
		now := g.quarantine.Reads()
		*gaps = *now
		panics.Recoverable(func() { err = read() })
		if g.quarantine.Reads() == now {
			return err
		}
	}
}

// failure is the verdict on an error of storage. Corrupt data is never served:
// the coordinator asks another replica.
func (g *readGuard) failure(op string, table uint32, id token.RangeID, err error) wire.Verdict {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return wire.Verdict{Code: wire.Expired, Detail: "the request was canceled"}
	}
	if errors.Is(err, storage.ErrGap) {
		return wire.Verdict{Code: wire.Failed, Detail: fmt.Sprintf("range %d is in quarantine on this replica: data that the %s needs is unreadable%s", id, op, lossAdvice)}
	}
	if errors.Is(err, storage.ErrCorrupt) || errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrPoison) {
		g.corrupt.Inc()
		if !g.quarantine.Has(id) { // a row that cannot be decoded fails every read of it
			g.logger.Error("refused to serve corrupt data", "range", id, "table", table, "op", op, "error", err)
		}
		g.quarantine.Note(id, err)
		return wire.Verdict{Code: wire.Failed, Detail: "the data on this replica is corrupt: " + forClient(err) + lossAdvice}
	}
	v := wire.VerdictFor(wire.Failed, err)
	v.Detail = forClient(err)
	return v
}

// failedAt is the token at which a walk has failed: its cursors are ahead of what it has reached.
func failedAt(err error, reached token.Token) token.Token {
	if corrupt, ok := errors.AsType[*storage.CorruptError](err); ok {
		if t, ok := record.KeyToken(corrupt.At); ok {
			return t
		}
	}
	return reached
}
