package auth

import (
	"context"
	"time"

	"datapunk/ext"
)

const UnknownHash = unknownHash

// CleanUp is the hourly job.
func CleanUp(ctx context.Context, h ext.Host, database string) error {
	return cleanUp(ctx, h, database)
}

// OccupyHasher fills the queue of password hashing until release is called.
func OccupyHasher(h ext.Host) (release func()) {
	queue := nodeOf(h).hasher.queue
	for range cap(queue) {
		queue <- struct{}{}
	}
	return func() {
		for range cap(queue) {
			<-queue
		}
	}
}

// AgeLimits lets time pass for the rate limits.
func AgeLimits(h ext.Host, d time.Duration) {
	l := nodeOf(h).limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range l.full {
		l.full[key] -= int64(d)
	}
}
