package compatibility

import (
	"testing"

	"datapunk/server/servertest"
)

// TestLacking: what PostgreSQL can do and a node cannot is refused by its name. No logic file can say so, since those hold for both.
func TestLacking(t *testing.T) {
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	for sql, name := range map[string]string{
		"CREATE DATABASE d ENCODING latin1 TEMPLATE template0":      "a database with encoding LATIN1",
		"CREATE DATABASE d TEMPLATE template0 ENCODING 'SQL_ASCII'": "a database with encoding SQL_ASCII",
	} {
		db.Refuses(sql, name+" is not supported (SQLSTATE 0A000)")
	}
	db.Refuses("CREATE DATABASE d ENCODING latin1", "is incompatible with the encoding of the template database")
}
