package admin

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// readSizeLimit adds a change's size limit to some settings; the error names the field.
func (c *tableChange) readSizeLimit(to *schema.Settings) (field string, err error) {
	if c.MaxDisk != nil {
		percent, err := units.ParseDiskLimit(*c.MaxDisk)
		if err != nil {
			return "max_disk", fmt.Errorf("max_disk is %q: %w", *c.MaxDisk, err)
		}
		to.MaxDiskPercent = &percent
	}
	if c.MinRetention != nil {
		minimum, err := units.ParseMinimumPeriod(*c.MinRetention)
		if err != nil {
			return "min_retention", fmt.Errorf("min_retention is %q: %w", *c.MinRetention, err)
		}
		to.MinRetention = &minimum
	}
	return "", nil
}
