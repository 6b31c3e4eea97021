package users

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkFeatureLevel keeps permissions on buckets from a node of release 0.8, which would take them for streams.
func checkFeatureLevel(ctx context.Context, c *client.Admin, grants []access.Grant) error {
	if document.CheckGrants(schema.OldestFeatureLevel, grants) == nil {
		return nil
	}
	raw, err := c.Status(ctx)
	if err != nil {
		return err
	}
	var status admin.Status
	if err := json.Unmarshal(raw, &status); err != nil {
		return fmt.Errorf("read the cluster's feature level: %w", err)
	}
	return document.CheckGrants(schema.FeatureLevel(status.FeatureLevel), grants)
}

// warnOfStreamScopes warns of each permission on streams that looks like one on something else.
func warnOfStreamScopes(ctx context.Context, c *client.Admin, typed []string, loud io.Writer) {
	var status admin.Status
	if slices.ContainsFunc(typed, func(what string) bool { return strings.Contains(what, ".") }) {
		raw, _ := c.Status(ctx)
		_ = json.Unmarshal(raw, &status) // without the tables, there is one warning less
	}
	for _, what := range slices.Compact(slices.Sorted(slices.Values(typed))) {
		if warning := scopeWarning(what, status.Tables); warning != "" {
			fmt.Fprintln(loud, warning)
		}
	}
}

// scopeWarning is empty if a scope can hardly be misread. stream: and prefix: say what is meant.
func scopeWarning(what string, tables []admin.Table) string {
	if what == "*" { // as from "$TEAM*" with an unset variable
		return "Warning: '*' covers every stream, also future ones. If this is meant, table:dunlin.events avoids the warning."
	}
	on, err := access.ParseScope(what)
	if err != nil || on.Stream == "" {
		return ""
	}
	taken, explicit := "the name of one stream", "stream:"+on.Stream
	if on.Prefix {
		taken, explicit = "a prefix of stream names", "prefix:"+on.Stream
	}
	warning := fmt.Sprintf("%q is taken literally, as %s.", on.Stream, taken)
	first, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(on.Stream), "/", ":"), ":")
	switch {
	case what == explicit:
		return ""
	case slices.Contains([]string{"kv", "bucket", "buckets", "key", "dunlin.kv"}, first):
		return warning + " For keys and values, use bucket:NAME or table:dunlin.kv."
	case slices.ContainsFunc(tables, func(t admin.Table) bool { return t.Name == on.Stream }):
		return fmt.Sprintf("%s For the table, use table:%s.", warning, text.Plain(on.Stream))
	case strings.ContainsAny(on.Stream, "*,:") || strings.HasPrefix(on.Stream, "dunlin."):
		return fmt.Sprintf("%s Permissions apply to %s. If this is meant, %s avoids the warning.", warning, access.ScopeForms, text.ShellWord(explicit))
	}
	return ""
}
