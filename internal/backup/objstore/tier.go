package objstore

import (
	"context"
	"errors"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Tiered is a Store with storage classes, in which a read has a price.
type Tiered interface {
	// IsCold reports whether a read of an object would fail with ErrCold.
	IsCold(ctx context.Context, name string) (bool, error)
}

// IsCold sends a HEAD. A GET would return an object in Intelligent-Tiering to the most expensive tier.
func (s *s3Store) IsCold(ctx context.Context, name string) (bool, error) {
	var cold bool
	err := s.retryUnlessRefused(ctx, "read", name, func(ctx context.Context, retries option) error {
		object, err := s.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: s.key(name)}, retries)
		cold = err == nil && isCold(object)
		return err
	})
	if !errors.As(err, new(*RefusedError)) {
		return cold, err
	}
	// A response to HEAD has no error document. Only a GET tells a missing object from a proxy's 404,
	// and expired credentials from wrong ones.
	_, err = s.GetRange(ctx, name, 0, 1)
	if errors.Is(err, ErrCold) {
		return true, nil
	}
	return false, err
}

func isCold(object *s3.HeadObjectOutput) bool {
	restored := strings.Contains(aws.ToString(object.Restore), `ongoing-request="false"`)
	return object.ArchiveStatus != "" || (tiers[string(object.StorageClass)] == Cold && !restored)
}
