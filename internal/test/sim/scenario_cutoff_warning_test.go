package sim

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// warningsOf has a statement succeed through the first node, and joins its warnings.
func (s *cqlStory) warningsOf(statement string) string {
	s.t.Helper()
	socket, err := s.cql.host.Dial(s.t.Context(), netip.AddrPortFrom(s.c.machines[0].address, cqlPort).String())
	if err != nil {
		s.t.Fatal(err)
	}
	defer socket.Close()
	conn, err := driver.Connect(s.t.Context(), socket, driver.Options{})
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	request := driver.Query(statement)
	request.Consistency = wire.Quorum
	response, err := conn.Do(s.t.Context(), request)
	if err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
	return strings.Join(response.Warnings, "\n")
}

// TestCQLAndTheListOfRulesTellWhatIsKept runs on 1 January 2000.
func TestCQLAndTheListOfRulesTellWhatIsKept(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		for _, order := range []string{"asc", "desc"} {
			s.run("CREATE TABLE ks.by_%s (p int, at timestamp, n int, PRIMARY KEY (p, at, n)) "+
				"WITH CLUSTERING ORDER BY (at %[1]s, n asc) AND windows = {'width': '1d', 'retention': '3d'}", order)
		}
		s.mustCall(http.MethodPut, "/v1/tables/dunlin.events", api.TableSettings{Retention: "30d", MaxDisk: "99%", MinRetention: "2d"}, nil)
		s.limit("debug/", 0)
		time.Sleep(2 * time.Minute)

		for _, table := range []string{"ks.by_asc", "ks.by_desc"} {
			for where, warns := range map[string]bool{
				"p = 1":                        false,
				"p = 1 AND at >= '1999-12-29'": false,
				"p = 1 AND at < '1999-12-30'":  false,
				"p = 1 AND at > '1999-12-28 23:59:59' AND at < '2000-01-01'": true,
				"p = 1 AND at < '1999-12-29'":                                true,
				"p IN (1, 2) AND at IN ('1999-12-31', '1999-12-01')":         true,
				"p = 1 AND (at, n) >= ('1999-12-01', 1)":                     true,
				"at > '1999-12-01' ALLOW FILTERING":                          true,
			} {
				said := s.warningsOf(fmt.Sprintf("SELECT count(*) FROM %s WHERE %s", table, where))
				if strings.Contains(said, table+" has deleted all rows from before 1999-12-29T00:00:00Z") != warns {
					t.Errorf("%s, %s: the warnings are %q", table, where, said)
				}
			}
		}
		for stream, warns := range map[string]bool{"debug/a": true, "audit": false} {
			said := s.warningsOf(fmt.Sprintf("SELECT * FROM dunlin.events WHERE stream = '%s' AND id > minTimeuuid('1999-12-20')", stream))
			if strings.Contains(said, `"debug/*" has deleted its streams' events from before 1999-12-29T00:00:00Z`) != warns {
				t.Errorf("%s: the warnings are %q", stream, said)
			}
		}

		var list api.StreamRetention
		s.mustCall(http.MethodGet, "/v1/stream-retention", nil, &list)
		if limit := list.TableSizeLimit; limit == nil || limit.MaxDiskPercent != 99 || !list.TableCutoff.Equal(time.Date(1999, 12, 2, 0, 0, 0, 0, time.UTC)) {
			t.Errorf("the list of rules is %+v", list)
		}
		if said := s.warningsOf("ALTER TABLE dunlin.events WITH windows = {'retention': '365d'}"); !strings.Contains(said, "spares only the last 2d") {
			t.Errorf("a longer period has the warnings %q", said)
		}
	})
}
