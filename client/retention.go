package client

import "context"

// PlanTable returns what SetTable would delete, and changes nothing.
func (a *Admin) PlanTable(ctx context.Context, table string, change TableSettings) (TablePlan, error) {
	return decoded[TablePlan](a.send(ctx, tablePath(table)+"/plan", change))
}
