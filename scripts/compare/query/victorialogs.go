package query

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// victoriaLogs splits each event into fields. It is asked for whole words of one field, which is
// its best case: only the question about part of a word makes it scan.
type victoriaLogs struct {
	group    servers.Group
	url, dir string
}

func startVictoriaLogs(ctx context.Context, binary, dir, host string) (system, error) {
	const port = "9428"
	if err := servers.CheckFree([]string{host}, port); err != nil {
		return nil, err
	}
	v := victoriaLogs{url: "http://" + host + ":" + port, dir: dir}
	err := v.group.Launch(dir, "victoria-logs", binary, "-storageDataPath", filepath.Join(dir, "data"), "-httpListenAddr", host+":"+port,
		"-retentionPeriod", "50y", "-memory.allowedBytes", "1GiB", "-search.maxQueryDuration", "10m")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	err = v.group.Until(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		_, err := get(ctx, v.url+"/health")
		return err
	})
	if err != nil {
		v.group.Kill()
		return nil, err
	}
	return v, nil
}

func (v victoriaLogs) cpu() time.Duration                 { return v.group.Usage().CPU }
func (v victoriaLogs) stop()                              { v.group.Stop() }
func (v victoriaLogs) busy(context.Context) (bool, error) { return false, v.group.Check() }
func (v victoriaLogs) diskBytes() (int64, error)          { return servers.DirBytes(v.dir) }

func (v victoriaLogs) insert(ctx context.Context, lines []byte) error {
	return post(ctx, v.url+"/insert/jsonline?_stream_fields=stream&_time_field=time&_msg_field=data.message", lines)
}

func (v victoriaLogs) ask(ctx context.Context, q question) (answer, error) {
	p := url.Values{"start": {fmt.Sprint(q.from.Unix())}, "end": {fmt.Sprint(end.Unix())}}
	switch q.form {
	case page:
		p.Set("query", q.filter.logsQL)
		p.Set("limit", strconv.Itoa(pageSize))
	case byStatus:
		p.Set("query", q.filter.logsQL+" | stats by (data.status) count() n")
	case byType, byLevel:
		p.Set("query", q.filter.logsQL+" | stats by (_time:1m, type) count() n")
	}
	body, err := get(ctx, v.url+"/select/logsql/query?"+p.Encode())
	if err != nil {
		return nil, err
	}
	a := answer{}
	for line := range bytes.Lines(body) {
		var row struct {
			Time      time.Time `json:"_time"`
			Stream    string    `json:"stream"`
			Type      string    `json:"type"`
			RequestID string    `json:"data.request_id"`
			Status    string    `json:"data.status"`
			Count     int64     `json:"n,string"`
		}
		if err := json.Unmarshal(line, &row); err != nil {
			return nil, err
		}
		switch q.form {
		case page:
			a.addEvent(row.Time.UnixMilli(), row.Stream, row.RequestID)
		case byStatus:
			a[entry{0, row.Status}] += row.Count
		case byType, byLevel:
			a[entry{row.Time.UnixMilli(), row.Type}] += row.Count
		}
	}
	return a, nil
}
