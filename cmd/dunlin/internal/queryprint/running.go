package queryprint

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/query/running"
)

// Running prints the queries of a cluster, and the members whose queries are unknown.
func Running(out io.Writer, list running.List) error {
	for _, member := range list.Missing {
		fmt.Fprintf(out, "The queries of node %s are not listed: %s.\n", text.Short(member.Node), text.Plain(member.Reason))
	}
	if len(list.Queries) == 0 {
		where := ""
		if len(list.Missing) > 0 {
			where = " on the other nodes"
		}
		_, err := fmt.Fprintf(out, "No query is running%s.\n", where)
		return err
	}
	var rows [][]string
	for _, q := range list.Queries {
		done := fmt.Sprintf("%.0f%%", 100*q.Done)
		if q.Waiting {
			done = "waiting"
		}
		rows = append(rows, []string{
			q.ID, text.Short(q.Node), cmp.Or(q.User, "-"), q.From, text.Seconds(q.Seconds), strconv.FormatInt(q.Examined, 10), done, q.Text,
		})
	}
	return text.Table(out, []string{"ID", "NODE", "USER", "FROM", "AGE", "EXAMINED", "DONE", "QUERY"}, rows)
}

// Canceled prints which query was canceled.
func Canceled(out io.Writer, q running.Query) error {
	_, err := fmt.Fprintf(out, "Canceled the query %s of %s after %s: %s\n", q.ID, text.Plain(cmp.Or(q.User, q.From)), text.Seconds(q.Seconds), text.Plain(q.Text))
	return err
}
