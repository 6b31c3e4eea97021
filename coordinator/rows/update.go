package rows

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/coordinator"
)

// updater is the part of *coordinator.Coordinator that the interface Coordinator cannot gain,
// because other programs may implement it.
type updater interface {
	Update(context.Context, *coordinator.UpdateRequest) (*coordinator.UpdateResult, error)
}

// Update runs a conditional write. c must have the method Update of *coordinator.Coordinator.
func Update(ctx context.Context, c Coordinator, req *coordinator.UpdateRequest) (*coordinator.UpdateResult, error) {
	u, ok := c.(updater)
	if !ok {
		return nil, errors.New("rows: this coordinator has no method Update, which conditional writes need")
	}
	return u.Update(ctx, req)
}
