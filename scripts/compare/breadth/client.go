package breadth

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// inGo is client.py for the features of the Go client that the command lacks. It runs in this process.
func (s *site) inGo(args ...string) action {
	return func(ctx context.Context) (outcome, error) {
		before := servers.ProcessCPU(os.Getpid())
		input, err := os.ReadFile(s.input())
		if err != nil {
			return outcome{}, err
		}
		db, err := client.New(client.Config{Nodes: s.node.URLs()})
		if err != nil {
			return outcome{}, err
		}
		defer db.Close()
		output, err := runGo(ctx, db, args[0], args[1], strings.Split(strings.TrimSpace(string(input)), "\n"))
		return outcome{output: output, cpu: servers.ProcessCPU(os.Getpid()) - before}, err
	}
}

func runGo(ctx context.Context, db *client.Client, feature, bucket string, lines []string) (output []byte, err error) {
	show := func(values ...*client.Value) {
		for _, v := range values {
			if v != nil && !v.Expires.IsZero() {
				output = append(output, v.Data...)
			}
		}
	}
	switch feature {
	case "get":
		for _, key := range lines {
			v, err := db.Get(ctx, bucket, key, "")
			if err != nil {
				return nil, err
			}
			show(&v)
		}
	case "get-many":
		var values []*client.Value
		values, err = db.GetMany(ctx, bucket, lines, "")
		show(values...)
	case "list-keys":
		for key, err := range db.Keys(ctx, client.KeyOptions{Bucket: bucket}) {
			if err != nil {
				return nil, err
			}
			output = append(output, key.Name...)
		}
	case "put-many":
		writes := make([]client.Write, len(lines))
		for i, line := range lines {
			writes[i] = client.Write{Bucket: bucket, Key: markPattern.FindString(line), Value: client.Value{Data: []byte(line)}, TTL: 24 * time.Hour}
		}
		err = db.WriteMany(ctx, writes, "")
	default:
		err = fmt.Errorf("the Go client has no case %q", feature)
	}
	return output, err
}
