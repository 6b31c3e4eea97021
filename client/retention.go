package client

import "context"

// PlanTable returns what SetTable would delete, and changes nothing. A node of release 0.2
// responds with a Problem of status 404 that names no field.
func (a *Admin) PlanTable(ctx context.Context, table string, change TableSettings) (TablePlan, error) {
	return decoded[TablePlan](a.send(ctx, tablePath(table)+"/plan", change))
}
