//go:build linux

package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// deleter is one command or route that deletes. A command is a line for sh, in which $UNSET is not set. A
// route is "METHOD URL [BODY]", where $HTTP and $ADMIN are the node's ports.
type deleter struct {
	name    string // as in docs/reference/cli.md, or the route's pattern
	stage   stage
	prepare string // a script that creates what is to be deleted
	// meant is the deliberate spelling, without --yes. The mistakes that every command or route must survive
	// are derived from it (mistakes_test.go).
	meant string
	// once says that meant is not carried out, because the next row needs what it would delete.
	once bool
	// mistakes are those of this deleter alone, each with a part of its refusal.
	mistakes map[string]string
}

// stage is the state of a cluster that a deleter needs.
type stage int

const (
	oneNode stage = iota
	twoDatacenters
	oneNodeDead
	majorityDead
	rowsDamaged
)

const (
	fillEvents = `dunlin event load -f - <<E
{"stream":"orders/1","id":"$EVENT","data":{"user":"ada","line":"paid"}}
{"stream":"orders/1","time":"$(date -u -d '-2 days' +%FT%TZ)","data":{"user":"bob","line":"paid"}}
{"stream":"orders/1","time":"$(date -u -d '-400 days' +%FT%TZ)","data":{"line":"paid"}}
{"stream":"orders/2","data":"text"}
E`
	fillLetter = `dunlin event load -f - <<E
{"stream":"failed","id":"$EVENT","type":"dunlin.dead_letter/g","data":{"attempts":1,"event":{"stream":"orders/1","id":"$EVENT","data":1}}}
E`
	keepAll     = "dunlin table set dunlin.events --retention unlimited --max-disk off"
	fillValue   = "dunlin kv put b k whole"
	fillGroup   = "dunlin group create g 'orders/*' --from start"
	fillTable   = `dunlin cql -e "CREATE TABLE IF NOT EXISTS dunlin.t (k text PRIMARY KEY); INSERT INTO dunlin.t (k) VALUES ('$(date +%N)')"`
	fillOffline = fillTable + "; dunlin cql -e 'TRUNCATE dunlin.t'; " + fillTable
	fillRules   = "dunlin stream retention set 'orders/1*' none; dunlin stream retention set 'orders/*' 3d"
	fillBackups = "dunlin backup create backups; sleep 1; dunlin backup create backups"
)

// trimMistakes are the ways in which a delete of old events loses its bound.
func trimMistakes(url string) map[string]string {
	return map[string]string{
		"DELETE " + url + "before=":                           "before",
		"DELETE " + url + "tz=Europe/Berlin":                  "before",
		"DELETE " + url + "time_format=dmy":                   "before",
		"DELETE " + url + "befor=2020-01-01":                  "befor",
		"DELETE " + url + "before=$TOMORROW":                  "year",
		"DELETE " + url + `w=one {"before":"2020-01-01"}`:     "body",
		"DELETE " + url + "w=one before=2020-01-01T00:00:00Z": "body",
	}
}

var deleters = []deleter{
	{name: "event erase", prepare: fillEvents, meant: `dunlin event erase '{stream="orders/1"} | json | user="ada"'`, mistakes: map[string]string{
		`dunlin event erase '{namespace!="prod"}' --yes`:                                     "",
		`dunlin event erase "{app=\"$UNSET\"}" --yes`:                                        "",
		`dunlin event erase "{stream=~\"$UNSET.*\"}" --yes`:                                  "",
		`dunlin event erase "{stream=\"orders/1\"} |= \"$UNSET\"" --yes`:                     "",
		`dunlin event erase "{stream=\"orders/1\"} | json | user=\"$UNSET\"" --yes`:          "",
		`dunlin event erase "{stream=\"orders/1\"} | json | user=~\"ada|$UNSET\"" --yes`:     "",
		`dunlin event erase "{stream=\"orders/1\"} | json | user!=\"$UNSET\"" --yes`:         "",
		`dunlin event erase '{stream="orders/1"} | user!="bob"' --yes`:                       "json",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --tenant $UNSET --dry-run`: "--tenant=--dry-run",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --until "$UNSET"`:          "is empty",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --until 6m`:                "180d",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --to now-6m`:               "180d",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --until "$TOMORROW_TEXT"`:  "year",
		`echo y | dunlin event erase '{stream="orders/1"} |= "paid"'`:                        "needs --yes",
	}},
	{name: "POST /v1/erasure/delete", prepare: fillEvents, meant: `POST $HTTP/v1/erasure/delete {"matches":$MATCHES}`, mistakes: map[string]string{
		`POST $HTTP/v1/erasure/search {"began":$NOW,"query":"{namespace!=\"prod\"}"}`:                    "",
		`POST $HTTP/v1/erasure/search {"began":$NOW,"query":"{stream=\"orders/1\"} | json | user=\"\""}`: "",
	}},
	{name: "POST /v1/erasure/finish", prepare: fillEvents + "\n" + fillLetter, meant: `POST $HTTP/v1/erasure/finish {"stream":"orders/1","at":$NOW}`, mistakes: map[string]string{
		`POST $HTTP/v1/erasure/finish {"prefix":"","at":$NOW}`:                                        "is empty",
		`POST $HTTP/v1/erasure/finish {"at":$NOW}`:                                                    "query",
		`POST $HTTP/v1/erasure/finish {"prefix":"orders/","at":$NOW,"query":"{stream=\"orders/1\"}"}`: "beside",
		`POST $HTTP/v1/erasure/finish {"stream":"orders/1","at":9000000000000000}`:                    "future",
	}},
	{name: "stream erase", prepare: fillEvents, meant: "dunlin stream erase orders/1", mistakes: map[string]string{
		`dunlin stream erase 'orders/*'`:             "no wildcard",
		`dunlin stream erase orders/1 orders/2`:      "accepts 1",
		`dunlin stream erase orders/1 --w $UNSET -y`: "has no value",
	}},
	{name: "stream erase", prepare: fillEvents, meant: "dunlin stream erase --prefix orders/", mistakes: map[string]string{
		`dunlin stream erase --prefix "$UNSET" --yes`:         "is empty",
		`dunlin stream erase --prefix $UNSET --dry-run --yes`: "has no value",
		`dunlin stream erase --prefix orders/`:                "needs --yes",
	}},
	{name: "DELETE /v1/streams/{stream}", prepare: fillEvents, meant: "DELETE $HTTP/v1/streams/orders%2F1", mistakes: trimMistakes("$HTTP/v1/streams/orders%2F1?")},
	{name: "DELETE /v1/stream", prepare: fillEvents, meant: "DELETE $HTTP/v1/stream?stream=orders/1", mistakes: trimMistakes("$HTTP/v1/stream?stream=orders/1&")},
	{name: "DELETE /v1/streams/{stream}/events/{id}", prepare: fillEvents, meant: "DELETE $HTTP/v1/streams/orders%2F1/events/$EVENT", mistakes: map[string]string{
		"DELETE $HTTP/v1/streams/orders%2F1/events/$UNSET": "",
	}},
	{name: "DELETE /v1/stream/events/{id}", prepare: fillEvents, meant: "DELETE $HTTP/v1/stream/events/$EVENT?stream=orders/1", mistakes: map[string]string{
		"DELETE $HTTP/v1/stream/events/$UNSET?stream=orders/1": "",
	}},

	{name: "kv delete", prepare: fillValue, meant: "dunlin kv delete b k", mistakes: map[string]string{`dunlin kv delete b k --if-match "$UNSET"`: "is empty"}},
	{name: "DELETE /v1/kv/{bucket}/{key}", prepare: fillValue, meant: "DELETE $HTTP/v1/kv/b/k"},
	{name: "DELETE /v1/kv", prepare: fillValue, meant: "DELETE $HTTP/v1/kv?bucket=b&key=k"},
	{name: "PUT /v1/kv/{bucket}/{key}", prepare: fillValue, meant: "PUT $HTTP/v1/kv/b/k piece"},
	{name: "PUT /v1/kv", prepare: fillValue, meant: "PUT $HTTP/v1/kv?bucket=b&key=k piece"},
	{name: "POST /v1/write", prepare: fillValue, meant: `POST $HTTP/v1/write {"writes":[{"bucket":"b","key":"k","delete":true}]}`, mistakes: map[string]string{
		`POST $HTTP/v1/write {"writes":[{"bucket":"b","key":"k","delete":true,"if_match":"1"}]}`:                     "unknown field",
		`POST $HTTP/v1/write {"writes":[{"bucket":"b","key":"k","delete":true},{"bucket":"b","key":"k","data":""}]}`: "twice",
	}},

	{name: "group drop", prepare: fillGroup, meant: "dunlin group drop g"},
	{name: "DELETE /v1/groups/{group}", prepare: fillGroup, meant: "DELETE $HTTP/v1/groups/g"},

	{name: "cql", prepare: fillEvents + "\n" + fillTable, meant: `dunlin cql -e "DELETE FROM dunlin.events WHERE stream = 'orders/1'"`, mistakes: cqlMistakes(`dunlin cql -e "`, `"`)},
	{name: "POST /v1/cql", prepare: fillEvents + "\n" + fillTable, meant: `POST $ADMIN/v1/cql {"statement":"TRUNCATE dunlin.t"}`, mistakes: cqlMistakes(`POST $ADMIN/v1/cql {"statement":"`, `"}`)},

	{name: "table undrop", prepare: fillOffline, meant: "dunlin table undrop dunlin.t --replace", mistakes: map[string]string{
		"dunlin table undrop dunlin.t":                                 "--replace",
		"dunlin table undrop dunlin.t --replace --as $UNSET --dry-run": "has no value",
	}},
	{name: "POST /v1/tables/{table}/undrop", prepare: fillOffline, meant: `POST $ADMIN/v1/tables/dunlin.t/undrop {"replace":true}`},
	{name: "table forget", prepare: fillOffline, meant: "dunlin table forget dunlin.t", mistakes: map[string]string{
		`dunlin table forget "dunlin.$UNSET" --yes`:        "",
		`dunlin table forget dunlin.t --id "$UNSET" --yes`: "--id",
	}},
	{name: "POST /v1/tables/{table}/forget", prepare: fillOffline, meant: "POST $ADMIN/v1/tables/dunlin.t/forget", mistakes: map[string]string{
		"POST $ADMIN/v1/tables/dunlin.t/forget?id=7": "no query parameters",
	}},
	{name: "restore", prepare: fillTable + "; dunlin backup create backups; " + fillTable, meant: "dunlin restore backups --table dunlin.t --replace", mistakes: map[string]string{
		`dunlin restore backups --table dunlin.t --yes`:           "--replace",
		`dunlin restore backups --table "$UNSET" --replace --yes`: "--table",
		`dunlin restore "$UNSET" --replace --yes`:                 "",
	}},
	{name: "backup prune", prepare: fillBackups, meant: "dunlin backup prune backups --keep 0", mistakes: map[string]string{
		`dunlin backup prune backups`:                               "--keep",
		`dunlin backup prune backups --keep "$UNSET"`:               "--keep",
		`dunlin backup prune backups --keep 6m`:                     "180d",
		`cd backups && dunlin backup prune "$UNSET" --keep 0 --yes`: "",
	}},
	{name: "event erase", prepare: fillEvents + "\n" + fillBackups, meant: `dunlin event erase --archive backups '{stream="orders/1"} | json | user="ada"'`, mistakes: map[string]string{
		`dunlin event erase --archive "$UNSET" '{stream="orders/1"} |= "paid"' --yes`:                 "is empty",
		`dunlin event erase '{stream="orders/1"} |= "paid"' --yes --archive $UNSET --dry-run`:         "has no value",
		`dunlin event erase --archive backups '{namespace!="prod"}' --yes`:                            "more than you mean",
		`dunlin event erase --archive backups "{stream=\"orders/1\"} | json | user=\"$UNSET\"" --yes`: "more than you mean",
		`dunlin event erase --archive backups '{stream=~".+"} | json | user > 5' --yes`:               "__error__",
		`dunlin event erase --archive backups '{stream="orders/1"} |= "paid"' --yes --until 6m`:       "180d",
		`dunlin event erase --archive backups '{stream="orders/1"} |= "paid"' --yes --max-matches 1`:  "matches more than",
		`echo y | dunlin event erase --archive backups '{stream="orders/1"} |= "paid"'`:               "needs --yes",
	}},
	{name: "bench soak", prepare: "dunlin bench soak --duration 1s --rate 40 --clients 1", meant: "dunlin bench soak --cleanup"},
	{name: "dev", prepare: "mkdir -p dev/n1; date > dev/n1/rows", once: true, meant: "dunlin dev --nodes 1 --base $SPARE --dir dev --wipe", mistakes: map[string]string{
		`cd dev && dunlin dev --base $SPARE --wipe --yes --dir "$UNSET"`: "is empty",
	}}, // TestWipeStaysInItsDirectory wipes

	{name: "stream retention set", meant: "dunlin stream retention set 'orders/*' 30d", mistakes: map[string]string{
		`dunlin stream retention set "$UNSET*" 3d`:  "--yes",
		`dunlin stream retention set 'orders/*' 6m`: "whole days",
		`dunlin stream retention set 'orders/*' 0`:  "whole days",
	}},
	{name: "POST /v1/stream-retention", meant: `POST $ADMIN/v1/stream-retention {"streams":"orders/*","retention":"7d"}`, mistakes: map[string]string{
		`POST $ADMIN/v1/stream-retention {"streams":"","retention":"3d"}`: "streams",
	}},
	{name: "stream retention drop", prepare: fillRules, meant: "dunlin stream retention drop 'orders/1*'"},
	{name: "table set", prepare: keepAll, meant: "dunlin table set dunlin.events --retention 500d", mistakes: map[string]string{
		`dunlin table set dunlin.events --retention 6m`:                                "180d",
		`dunlin table set dunlin.events --retention 30`:                                "",
		`dunlin table set dunlin.events --max-disk 0.8 --min-retention 3d`:             "--max-disk",
		`dunlin table set dunlin.events --max-disk 80% --min-retention "$UNSET"`:       "--min-retention",
		`dunlin table set dunlin.events --retention 7d --read-repair $UNSET --dry-run`: "has no value",
	}},
	{name: "table set", prepare: keepAll, meant: "dunlin table set dunlin.events --max-disk 95% --min-retention 500d"},
	{name: "PUT /v1/tables/{table}", prepare: keepAll, meant: `PUT $ADMIN/v1/tables/dunlin.events {"retention":"500d"}`, mistakes: map[string]string{
		`PUT $ADMIN/v1/tables/dunlin.events {"retention":"6m"}`: "180d",
	}},

	{name: "POST /v1/layout/changes", stage: twoDatacenters, once: true,
		meant: `POST $ADMIN/v1/layout/changes {"kind":"replication","keyspace":"both","factors":{"datacenter1":1}}`},
	{name: "keyspace replication", stage: twoDatacenters, meant: "dunlin keyspace replication both datacenter1=1 --wait", mistakes: map[string]string{
		`dunlin keyspace replication both "datacenter1=1,dc2=$UNSET" --yes`: "not a valid replication factor",
	}},
	{name: "node replace", stage: oneNodeDead, once: true, meant: "dunlin node replace $DEAD --accept-data-loss", mistakes: map[string]string{
		`dunlin node replace "$UNSET" --accept-data-loss --yes`: "",
	}},
	{name: "node remove", stage: oneNodeDead, meant: "dunlin node remove $DEAD --accept-data-loss --wait", mistakes: map[string]string{
		`dunlin node remove "$UNSET" --accept-data-loss --yes`: "",
		`dunlin node remove $DEAD --accept-data-loss`:          "--yes",
		`dunlin node remove $SELF --accept-data-loss --yes`:    "",
	}},
	{name: "POST /v1/recover", stage: majorityDead, once: true, meant: `POST $ADMIN/v1/recover {"survivors":["$SELF"],"cluster_name":"dunlin","reason":"fire"}`},
	{name: "recover", stage: majorityDead, meant: "dunlin recover --force --cluster dunlin --survivor $SELF --reason fire", mistakes: map[string]string{
		"dunlin recover --yes --cluster dunlin --survivor $SELF --reason fire":                     "--force",
		"dunlin recover --force --yes --cluster staging --survivor $SELF --reason fire":            "belongs to cluster",
		"dunlin recover --force --yes --cluster dunlin --survivor $SELF --reason $UNSET --dry-run": "has no value",
	}},
	// TestOnlyAConfirmationLetsALeapDelete carries these two out.
	{name: "clock confirm", once: true, meant: "dunlin clock confirm", mistakes: map[string]string{"dunlin clock confirm": "add --yes"}},
	{name: "POST /v1/clock/confirm", once: true, meant: `POST $ADMIN/v1/clock/confirm {"time":"2020-01-01T00:00:00Z"}`, mistakes: map[string]string{
		"POST $ADMIN/v1/clock/confirm {}":                              "give the time",
		`POST $ADMIN/v1/clock/confirm {"time":"2020-01-01T00:00:00Z"}`: "previewed",
	}},
	{name: "POST /v1/repair/accept-loss", stage: rowsDamaged, once: true, meant: "POST $ADMIN/v1/repair/accept-loss"},
	{name: "repair accept-loss", stage: rowsDamaged, once: true, meant: "dunlin repair accept-loss", mistakes: map[string]string{"dunlin repair accept-loss": "add --yes"}},
}

func cqlMistakes(before, after string) map[string]string {
	mistakes := map[string]string{}
	for _, statement := range []string{
		"DELETE FROM dunlin.events",
		"DELETE FROM dunlin.events WHERE stream = $UNSET",
		"DELETE FROM dunlin.events WHERE stream = 'orders/1' AND id < $UNSET",
		"DELETE FROM dunlin.events WHERE stream = 'orders/1' AND type = 'old'",
		"ALTER TABLE dunlin.events WITH windows = {'retention': '6m'}",
		"TRUNCATE dunlin.t WHERE k = 'a'",
		"DROP TABLE dunlin.events",
	} {
		mistakes[before+statement+after] = ""
	}
	return mistakes
}

// keepData are the commands and routes that delete no data, other than those for GET and HEAD. Each new one
// must join either this list or the deleters.
var keepData = strings.Split(`advise,auth,auth on,backup,backup create,backup export,backup list,backup verify,bench,ca,ca rotate,
clock,config,config check,config show,doctor,erasure,erasure list,event,event append,event export,event load,event read,event tail,group,group consume,
group dismiss,group pause,group unpause,
group create,group list,group replay,group resume,group seek,group set,group show,hints,hints drain,init,keyspace,kv,kv get,kv list,
kv put,layout,layout abort,layout plan,layout status,node,node check-rollout,node decommission,node invite,node restore,node zone,
queries,queries cancel,query,repair,repair now,repair status,serve,status,stream,stream list,stream retention,stream retention list,
stream top,synopses,synopses build,table,table offline,user,user add,user drop,user grant,user limit,user list,user revoke,
user secret,top,version,
POST /v1/streams/{stream}/events,POST /v1/stream/events,POST /v1/events,POST /v1/ingest,POST /v1/logs,POST /otlp/v1/logs,
POST /v1/read,POST /v1/erasure/begin,POST /v1/erasure/search,POST /v1/erasure/check,
PUT /v1/groups/{group},PATCH /v1/groups/{group},POST /v1/groups/{group}/seek,
POST /v1/groups/{group}/pause,POST /v1/groups/{group}/unpause,
POST /v1/groups/{group}/resume,POST /v1/groups/{group}/forget,POST /v1/groups/{group}/sync,
POST /loki/api/v1/push,POST /loki/api/v1/query_range,POST /loki/api/v1/query,POST /loki/api/v1/labels,POST /loki/api/v1/label,
POST /loki/api/v1/label/{name}/values,POST /loki/api/v1/series,POST /loki/api/v1/detected_labels,POST /loki/api/v1/index/stats,
POST /loki/api/v1/index/volume,POST /loki/api/v1/index/volume_range,POST /loki/api/v1/detected_fields,
POST /loki/api/v1/detected_field/{name}/values,
DELETE /v1/queries/{id},POST /v1/synopses,POST /v1/layout/plan,DELETE /v1/layout/change,POST /v1/init,POST /v1/invitations,
DELETE /v1/invitations,POST /v1/recover/plan,DELETE /v1/recover/loss,POST /v1/tables/{table}/plan,POST /v1/tables/{table}/merge,
POST /v1/hints,POST /v1/repair,POST /v1/users,POST /v1/auth,POST /v1/ca,POST /v1/backup/catalog,POST /v1/backup/segments,
POST /v1/logout,POST /v1/backups`, ",")

// restoreSteps are the routes that only "dunlin restore" can use, so its row stands for them.
const restoreSteps = "POST /v1/restore/"

var (
	commandHeading = regexp.MustCompile(`(?m)^#+ dunlin (.+)$`)
	routeHeading   = regexp.MustCompile(`(?m)^### ((?:POST|PUT|PATCH|DELETE) /\S*)$`)
	openAPIKey     = regexp.MustCompile(`(?m)^(?:  (/\S*)|    (post|put|patch|delete)):`)
)

// offered lists the commands, and the routes that can make a change. Other tests keep its sources complete.
func offered() (names []string) {
	for _, m := range commandHeading.FindAllStringSubmatch(contents("../../../docs/reference/cli.md"), -1) {
		names = append(names, m[1])
	}
	for _, m := range routeHeading.FindAllStringSubmatch(contents("../../../docs/reference/admin-api.md"), -1) {
		names = append(names, m[1])
	}
	var path string
	for _, m := range openAPIKey.FindAllStringSubmatch(contents("../../frontend/httpapi/openapi.yaml"), -1) {
		if m[1] != "" {
			path = m[1]
		} else {
			names = append(names, strings.ToUpper(m[2])+" "+path)
		}
	}
	return names
}

func TestEveryDeleterIsInTheTable(t *testing.T) {
	var listed []string
	for _, name := range keepData {
		listed = append(listed, strings.TrimSpace(name))
	}
	for _, d := range deleters {
		listed = append(listed, d.name)
	}
	all := offered()
	for _, name := range all {
		if !slices.Contains(listed, name) && !strings.HasPrefix(name, restoreSteps) {
			t.Errorf("%q is new: add it to deleters if it can delete data, and else to keepData", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(all, name) {
			t.Errorf("%q is listed, but the reference lacks it", name)
		}
	}
}
