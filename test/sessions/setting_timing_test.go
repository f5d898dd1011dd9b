package sessions

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestLockTimeoutIsReadAtTheWait(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	url := servertest.Start(t)
	holder, db := servertest.Dial(t, url), servertest.Dial(t, url)
	holder.Do("CREATE TABLE t AS SELECT 1 AS i", "BEGIN; UPDATE t SET i = 2")
	db.Do("SET statement_timeout = '20s'")
	db.Refuses("UPDATE t SET i = 3 WHERE set_config('lock_timeout', '1', true) <> ''", "55P03")
	db.Refuses("WITH s AS (SELECT set_config('lock_timeout', '1', true)) SELECT FROM s, t FOR UPDATE OF t", "55P03")
}
