package cqlname

import (
	"strings"
	"testing"
)

func TestResolve(t *testing.T) {
	known := []string{"Shop.Orders", "shop.orders", "depot.stockitems", "Empty"}
	for typed, want := range map[string]string{
		"depot.StockItems":   "depot.stockitems",
		"Depot.StockThen":    "depot.stockthen",
		"Shop.Orders":        "Shop.Orders",
		"SHOP.ORDERS":        "shop.orders",
		"Shop.Other":         "shop.other",
		`"Shop"."Orders"`:    "Shop.Orders",
		`"Shop" . Orders`:    "Shop.orders",
		`depot."StockItems"`: "depot.StockItems",
		`"Shop.Orders"`:      "Shop.Orders",
		"Shop":               "Shop",
		"Empty":              "Empty",
		"Sho":                "sho",
		`"Depot"`:            "Depot",
		`"Shop.Orders`:       `"Shop.Orders`,
		`"a""b".c`:           `"a""b".c`,
		"A.B.C":              "A.B.C",
		"":                   "",
	} {
		got := Resolve(typed, known)
		if got != want {
			t.Errorf("%s: %s, want %s", typed, got, want)
		}
		if !Ambiguous(typed) && Resolve(typed, nil) != got {
			t.Errorf("%s depends on the catalog, but is not ambiguous", typed)
		}
	}
}

func TestArgumentIsReadBack(t *testing.T) {
	for _, name := range []string{"shop.orders", "Shop.orders", "shop.Orders", "Shop"} {
		if got := Read(strings.Trim(Argument(name), "'")); got != name {
			t.Errorf("%s is written as %s, and read as %s", name, Argument(name), got)
		}
	}
}
