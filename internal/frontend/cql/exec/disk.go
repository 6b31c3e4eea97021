package exec

import (
	"errors"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// tellOfFullDisk fills in an error if it is that a full disk has refused a write.
//
// The code is Overloaded, because all drivers show the message with it, and try again. The Java
// and Node drivers put words of their own in the place of a timeout's or a write failure's. But
// other replicas or a hint may have the write, and the Python driver sends it to the next node
// unasked. So a write that must not be applied twice gets WriteFailure, which no driver repeats.
func (c *call) tellOfFullDisk(told *wire.Error, err error) bool {
	if c.writing == "" || c.writing == wire.WriteCAS {
		return false // nothing was written, which Unavailable says
	}
	var detail string
	if e, ok := errors.AsType[*quorum.UnavailableError](err); ok && e.DiskFull {
		detail = e.Detail
		told.Required, told.Received = e.Need, e.Alive
	} else if e, ok := errors.AsType[*coordinator.LogError](err); ok && e.DiskFull {
		detail = e.Detail
		told.Required, told.Received = e.Err.Need, e.Err.Got
	} else {
		return false
	}
	told.Message = "A replica's disk is full, so the write was not acknowledged; it may be stored on others (" + detail + ")"
	if receipt := quorum.ReceiptOf(err); receipt != nil {
		told.Message += "; replicas: " + receipt.Outcomes()
	}
	told.Code = wire.CodeOverloaded
	if c.unrepeatable {
		told.Code = wire.CodeWriteFailure
	}
	return true
}
