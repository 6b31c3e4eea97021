package node

import (
	"slices"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
)

// locationsOf lists the zones and datacenters that a new node has to choose from; nil if all members
// are where a node goes by default. A node that does not choose would open a zone or datacenter of its own.
func locationsOf(d *document.Document) *client.Locations {
	var zones, datacenters []string
	for _, m := range d.Layout.Members {
		zones = append(zones, m.Zone)
		datacenters = append(datacenters, m.Datacenter)
	}
	zone, datacenter := d.DefaultLocation()
	l := &client.Locations{Zones: unlessAllAre(zone, zones), Datacenters: unlessAllAre(datacenter, datacenters)}
	if l.Zones == nil && l.Datacenters == nil {
		return nil
	}
	return l
}

// unlessAllAre returns the distinct names in order, or nil if the default is the only one.
func unlessAllAre(byDefault string, names []string) []string {
	slices.Sort(names)
	names = slices.Compact(names)
	if slices.Equal(names, []string{byDefault}) {
		return nil
	}
	return names
}
