package servertest

import "testing"

// TestDemoted: an open session has a superuser's rights only while its role is one.
func TestDemoted(t *testing.T) {
	t.Parallel()
	a, _, _ := three(t, nil, "CREATE ROLE boss SUPERUSER")
	db, boss := a.writer(), a.writer()
	boss.do("SET SESSION AUTHORIZATION boss")
	db.do("BEGIN; PREPARE TRANSACTION 'theirs'")
	db.do("ALTER ROLE boss NOSUPERUSER")
	all := []string{"ALTER SYSTEM SET work_mem = '5MB'", "ALTER SYSTEM RESET ALL", "SET log_statement = 'none'", "LOAD 'plpgsql'", "CHECKPOINT",
		"ROLLBACK PREPARED 'theirs'", "CREATE EXTENSION pg_stat_statements"}
	for _, sql := range all {
		boss.refuses(sql, "42501")
	}
	boss.do("SET SESSION AUTHORIZATION boss")
	db.do("ALTER ROLE boss SUPERUSER")
	boss.do(all...)
}
