package query

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// unthrottled shortens the parts that measure CPU time.
const unthrottled = "--query-cpu-percent=100"

// dunlin is a cluster in which each node has all events.
type dunlin struct {
	*servers.Dunlin
	node   int    // that gets the requests
	level  string // of reads
	pushed bool   // its data set has pushedShape
}

func startDunlin(ctx context.Context, binary, dir string, hosts []string, flags ...string) (dunlin, error) {
	flags = append(flags, fmt.Sprint("--replication-factor=", len(hosts)))
	cluster, err := servers.Cluster{Binary: binary, Dir: dir, Hosts: hosts, Flags: flags}.Start(ctx)
	return dunlin{Dunlin: cluster, level: "one"}, err
}

func (d dunlin) url() string               { return d.URLs()[d.node] }
func (d dunlin) cpu() time.Duration        { return d.Usage().CPU }
func (d dunlin) diskBytes() (int64, error) { return d.DiskBytes() }
func (d dunlin) stop()                     { d.Stop() }

func (d dunlin) insert(ctx context.Context, lines []byte) error {
	if d.pushed {
		_, err := send(ctx, http.MethodPost, d.url()+"/loki/api/v1/push", "application/json", lines)
		return err
	}
	return post(ctx, d.url()+"/v1/events?w=all&timeout=2m", lines)
}

func (d dunlin) busy(ctx context.Context) (bool, error) {
	metrics, err := d.Metrics(ctx)
	return metrics["dunlin_storage_seal_pending_bytes"] > 0, err
}

// lokiRequest returns the route and parameters of a question. The histograms are Grafana's.
func lokiRequest(q question) string {
	selected := `{stream=~".+"} ` + q.filter.logQL
	unix := func(t time.Time) []string { return []string{strconv.FormatInt(t.Unix(), 10)} }
	route, p := "query_range", url.Values{"timeout": {"15m"}}
	switch q.form {
	case page:
		p["start"], p["end"] = unix(q.from), unix(end)
		p.Set("limit", strconv.Itoa(pageSize))
		p.Set("query", selected)
	case byStatus:
		route, p["time"] = "query", unix(end)
		p.Set("query", fmt.Sprintf("sum by (status) (count_over_time(%s | json [%.0fs]))", selected, end.Sub(q.from).Seconds()))
	case byType, byLevel:
		labels := map[form]string{byType: "type", byLevel: "level, detected_level"}[q.form]
		p["start"], p["end"] = unix(q.from.Add(time.Minute)), unix(end)
		p.Set("step", "60")
		p.Set("query", fmt.Sprintf("sum by (%s) (count_over_time(%s | drop __error__ [1m]))", labels, selected))
	}
	return route + "?" + p.Encode()
}

func (d dunlin) askLoki(ctx context.Context, request string) ([]byte, error) {
	return get(ctx, d.url()+"/r/"+d.level+"/loki/api/v1/"+request)
}

func (d dunlin) ask(ctx context.Context, q question) (answer, error) {
	body, err := d.askLoki(ctx, lokiRequest(q))
	if err != nil {
		return nil, err
	}
	if q.form == page {
		return parseLokiStreams(body, func(labels map[string]string, line string) string { return labels["stream"] + " " + requestID(line) })
	}
	label := map[form]string{byType: "type", byLevel: "detected_level", byStatus: "status"}[q.form]
	return parseLokiSeries(body, label, q.form == byStatus)
}

func parseLokiStreams(body []byte, labelOf func(labels map[string]string, line string) string) (answer, error) {
	var response struct {
		Data struct {
			Result []struct {
				Stream map[string]string
				Values [][2]string // nanoseconds, line
			}
		}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	a := answer{}
	for _, s := range response.Data.Result {
		for _, v := range s.Values {
			ns, err := strconv.ParseInt(v[0], 10, 64)
			if err != nil {
				return nil, err
			}
			a[entry{time.Unix(0, ns).UnixMilli(), labelOf(s.Stream, v[1])}]++
		}
	}
	return a, nil
}

func parseLokiSeries(body []byte, label string, instant bool) (answer, error) {
	type point [2]json.Number // seconds, count
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  point
				Values []point
			}
		}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	a := answer{}
	for _, s := range response.Data.Result {
		if instant {
			s.Values = []point{s.Value}
		}
		for _, p := range s.Values {
			seconds, err := p[0].Float64()
			if err != nil {
				return nil, err
			}
			count, err := p[1].Int64()
			if err != nil {
				return nil, err
			}
			e := entry{label: s.Metric[label]}
			if !instant { // a point counts the minute before it
				e.ms = int64(seconds-60) * 1000
			}
			a[e] += count
		}
	}
	return a, nil
}

// chill empties the caches of a single node: it restarts the node, and then removes the node's
// files, and no others, from the page cache.
func (d dunlin) chill(ctx context.Context) error {
	if err := d.Restart(ctx); err != nil {
		return err
	}
	if err := d.AwaitQuiet(ctx, time.Minute); err != nil {
		return err
	}
	return filepath.WalkDir(d.DataDir(0), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(entry.Name()) != ".sst" {
			return err
		}
		return evict(path)
	})
}

// evict removes a file from the page cache. That works only for clean pages, and a table's are.
func evict(path string) error {
	file, err := os.Open(path)
	if os.IsNotExist(err) { // a compaction has just removed it
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	return os.NewSyscallError("fadvise", unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
}
