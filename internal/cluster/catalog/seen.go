package catalog

import "github.com/dunlindb/dunlin/internal/peer/wire"

// CountRefusal counts and logs a refusal that was decided elsewhere, as Admit does its own.
func (c *Catalog) CountRefusal(h wire.Hello, err error) { c.refused(h, err) }
