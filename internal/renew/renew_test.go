package renew

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/clock"
)

func TestCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := Cache[int]{Clock: clock.Wall{}}
		var failure error
		key, fetched := KeyOf("a", "b"), 0
		check := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			got, err := cache.Get(t.Context(), key, func() (int, time.Time, error) {
				if failure != nil {
					return 0, time.Time{}, failure
				}
				fetched++
				return fetched, time.Now().Add(100 * time.Second), nil
			})
			if got != want || (err != nil) != (want == 0) {
				t.Errorf("got %d, %v; want %d", got, err, want)
			}
		}
		check(0, 1)
		check(79*time.Second, 1)
		check(2*time.Second, 2)
		cache.Reject(key, 1)
		check(0, 2)
		cache.Reject(key, 2)
		check(0, 3)
		failure = errors.New("down")
		check(90*time.Second, 3)
		check(11*time.Second, 0)
		key, failure = KeyOf("a b"), nil
		check(0, 4)
	})
}
