package logql

// NewestRules remains until the commands call ParseFor.
var NewestRules newestRules

type newestRules struct{}

// ParseFor is the function ParseFor.
func (newestRules) ParseFor(tenant, text string) (*Query, error) { return ParseFor(tenant, text) }
