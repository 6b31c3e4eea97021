package objstore

import "context"

// Bucket is a Store in S3.
type Bucket interface {
	Store
	// Versioned reports whether deleted objects are known to stay, as old versions.
	Versioned(ctx context.Context) bool
}
