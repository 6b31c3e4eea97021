package client

import (
	"context"
	"net/http"
	"time"
)

// StreamRetention is the retention rules of stream prefixes.
type StreamRetention struct {
	Rules []RetentionRule `json:"rules"` // in order of prefix
	// TableRetentionSeconds is the period of dunlin.events, which applies besides; 0: unlimited.
	TableRetentionSeconds int64 `json:"table_retention_seconds"`
	// TableRetentionSuspended says that this period deletes nothing until it is set again.
	TableRetentionSuspended bool `json:"table_retention_suspended,omitempty"`
	// TableSizeLimit may delete events before any period has passed; nil: dunlin.events has no limit.
	TableSizeLimit *SizeLimit `json:"table_size_limit,omitempty"`
	// TableCutoff is the time before which the table's period or its size limit has deleted all events.
	TableCutoff time.Time `json:"table_cutoff,omitzero"`
}

// RetentionRule is the period of the streams for which its prefix is the longest.
type RetentionRule struct {
	Streams string `json:"streams"` // a prefix and a star
	Days    int    `json:"days"`    // 0: an exception from the rules of shorter prefixes
	// Cutoff is the time before which events are deleted. It is zero until the members have agreed on one.
	Cutoff time.Time `json:"cutoff,omitzero"`
	// MembersPending have not reported that they have applied the cutoff to their share of the streams.
	MembersPending int `json:"members_pending"`
	// Suspended: since a recovery, undrop, merge or restore the rule deletes nothing, until it is set again.
	Suspended bool `json:"suspended,omitempty"`
	// Overridden: the table's period is shorter, so events are not kept for Days.
	Overridden bool `json:"overridden,omitempty"`
}

// RetentionChange sets or drops one rule.
type RetentionChange struct {
	Streams   string `json:"streams"`             // a prefix and a star, such as "debug/*"
	Retention string `json:"retention,omitempty"` // whole days, such as "3d" or "2w", or "none"
	Drop      bool   `json:"drop,omitempty"`      // in place of Retention
	DryRun    bool   `json:"dry_run,omitempty"`
}

// RetentionChanged is the outcome of a RetentionChange.
type RetentionChanged struct {
	RetentionChange
	// Deletes is nil unless the change gives streams a shorter period.
	Deletes *StreamLoss `json:"deletes,omitempty"`
	// TableSizeLimit may delete events before the rule's period has passed; nil: dunlin.events has no limit.
	TableSizeLimit *SizeLimit `json:"table_size_limit,omitempty"`
}

// StreamLoss is what a shorter period deletes at once.
type StreamLoss struct {
	Rule   string    `json:"rule"` // that deletes: after a drop, the rule of a shorter prefix
	Days   int       `json:"days"`
	Before time.Time `json:"before"`
	// Streams of the Examined have events before that time. Examples are the first of them.
	Streams  int      `json:"streams"`
	Examined int      `json:"examined"`
	Examples []string `json:"examples"`
	// Incomplete: other streams were not examined, for lack of time or of a quorum.
	Incomplete bool `json:"incomplete,omitempty"`
	GroupsAtRisk
}

const streamRetentionPath = "/v1/stream-retention"

// StreamRetention lists the retention rules of stream prefixes.
func (a *Admin) StreamRetention(ctx context.Context) (StreamRetention, error) {
	return decoded[StreamRetention](a.call(ctx, http.MethodGet, streamRetentionPath, nil))
}

// ChangeStreamRetention sets or drops a rule. Either may delete events permanently: try DryRun first.
func (a *Admin) ChangeStreamRetention(ctx context.Context, change RetentionChange) (RetentionChanged, error) {
	return decoded[RetentionChanged](a.send(ctx, streamRetentionPath, change))
}
