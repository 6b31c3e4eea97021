package objstore

import (
	"context"
	"errors"

	"github.com/minio/minio-go/v7"
)

// Tiered is a Store with storage classes, in which a read has a price.
type Tiered interface {
	// IsCold reports whether a read of an object would fail with ErrCold.
	IsCold(ctx context.Context, name string) (bool, error)
}

// IsCold sends a HEAD. A GET would return an object in Intelligent-Tiering to the most expensive tier.
func (s *s3Store) IsCold(ctx context.Context, name string) (bool, error) {
	var cold, refused bool
	err := s.retry(ctx, "read", name, func(ctx context.Context) error {
		info, err := s.client.StatObject(ctx, s.bucket, s.prefix+name, minio.StatObjectOptions{})
		response, responded := errors.AsType[minio.ErrorResponse](err)
		refused = (responded && !isTemporary(response)) || errors.As(err, new(*foreignError))
		if refused {
			return nil
		}
		cold = isCold(&info)
		return err
	})
	if err != nil || !refused {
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

func isCold(info *minio.ObjectInfo) bool {
	if info.Headers.Get("X-Amz-Archive-Status") != "" {
		return true
	}
	restored := info.Restore != nil && !info.Restore.OngoingRestore
	return tiers[info.Headers.Get("X-Amz-Storage-Class")] == Cold && !restored
}
