package sessions

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestDemoted: an open session has a superuser's rights only while its role is one.
func TestDemoted(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_prepared_transactions": "1"}})
	db, boss := servertest.Dial(t, url), servertest.Dial(t, url)
	boss.Do("CREATE ROLE boss SUPERUSER", "SET SESSION AUTHORIZATION boss")
	db.Do("BEGIN; PREPARE TRANSACTION 'theirs'")
	db.Do("ALTER ROLE boss NOSUPERUSER")
	all := []string{"ALTER SYSTEM SET work_mem = '5MB'", "ALTER SYSTEM RESET ALL", "SET log_statement = 'none'", "LOAD 'plpgsql'", "CHECKPOINT",
		"ROLLBACK PREPARED 'theirs'", "CREATE EXTENSION pg_stat_statements", "CALL datapunk.backup('" + t.TempDir() + "')"}
	for _, sql := range all {
		boss.Refuses(sql, "42501")
	}
	boss.Refuses("SELECT pg_promote()", "42501")
	boss.Do("SET SESSION AUTHORIZATION boss") // now the session takes a role that is none
	db.Do("ALTER ROLE boss SUPERUSER")
	boss.Do(all...)
}

// TestSetRoleNamesake: SET ROLE does not lead to another role that has taken the name.
func TestSetRoleNamesake(t *testing.T) {
	admin := servertest.Dial(t, servertest.Start(t))
	admin.Do("CREATE ROLE app LOGIN; CREATE ROLE staff ROLE app")
	app := servertest.Dial(t, admin.URL+"&user=app")
	app.Do("SET ROLE staff")
	admin.Do("DROP ROLE staff; CREATE ROLE staff SUPERUSER")
	app.Do("BEGIN; SET LOCAL ROLE NONE; COMMIT")
	app.Refuses("TABLE pg_authid", "permission denied")
}
