package mysqltype

import "testing"

func TestPostgres(t *testing.T) {
	for text, want := range map[string]string{"tinyint(1)": "smallint", "smallint unsigned": "integer", "INT(10) UNSIGNED ZEROFILL": "bigint",
		"bigint(20) unsigned": "numeric(20,0)", "decimal(12,3)": "numeric(12,3)", "bit(1)": "boolean", "bit(9)": "bit(9)", "char(0)": "text",
		"char(3)": "varchar(3)", "enum('1','a) unsigned')": "text", "time(6)": "interval", "varbinary(4)": "bytea", "float(7,2)": "real"} {
		if got := Parse(text).Postgres(); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
