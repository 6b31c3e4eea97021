package groupstore

import (
	"context"
	"errors"
	"testing"

	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fixedCatalog has no table of groups.
type fixedCatalog struct {
	Catalog
	view    *schema.View
	refresh error
}

func (c fixedCatalog) View() *schema.View            { return c.view }
func (c fixedCatalog) Refresh(context.Context) error { return c.refresh }

func TestOnlyACurrentCatalogDeniesAGroup(t *testing.T) {
	for _, c := range []struct {
		refresh error
		want    group.Kind
	}{
		{nil, group.NotFound},
		{errors.New("no majority"), group.Unavailable},
	} {
		view := kit.Cluster(t, kit.Members(1), 1).View()
		store := Store{Catalog: fixedCatalog{view: view, refresh: c.refresh}}
		_, err := store.Update(t.Context(), "g", 0, nil)
		if refused, ok := errors.AsType[*group.Error](err); !ok || refused.Kind != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
