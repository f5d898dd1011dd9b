package compatibility

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// These are not logic tests, because the PostgreSQL that checks those need not have any locale.
func TestLocaleSettings(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`SET lc_numeric = 'de_DE.UTF-8'; SET lc_monetary = 'de_DE.utf8'; SET lc_time = 'de_DE@euro'`)
	c.Want(`SELECT to_number('1.012,50', '9G999D99'), to_char(-1234.5, 'S9G999D99L'), to_char(1234.5, 'FM9,999.00')`, "1012.50|-1.234,50€|1,234.50")
	c.Want(`SELECT '1.234,5'::money, (-2)::money, '0,07 €'::money::numeric`, "1.234,50 €|-2,00 €|0.07")
	c.Want(`SELECT to_char(date '2024-03-05', 'TMDay TMMONTH TMmon Mon'), to_date('5 MÄRZ 2024', 'DD TMMonth YYYY')`, "Dienstag MÄRZ mär Mar|2024-03-05")
	c.Fails(`SELECT to_date('March', 'TMMonth')`, `invalid value "March" for "Month"`)
	c.Run(`SET lc_monetary = 'ja_JP.UTF-8'`)
	c.Want(`SELECT '1234.5'::money, 7::money::numeric, 2.5::money`, "￥1,235|7|￥3")
	c.Run(`RESET ALL`)
	c.Want(`SELECT 1::money, to_char(1.5, 'FM9D9'), to_char(date '2024-03-05', 'TMMonth')`, "$1.00|1.5|March")
	for _, name := range []string{"lc_numeric", "lc_monetary", "lc_time"} {
		c.Fails("SET "+name+" = 'xx_XX'", "invalid value for parameter")
		c.Fails("SET "+name+" = 'de_DE.unknown'", "invalid value for parameter")
	}
}

func TestLocaleSettingsAndStoredValues(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	c := nodetest.Connect(t, n.URL("postgres", "postgres"))
	c.Run(`SET lc_monetary = 'de_DE.UTF-8';
		CREATE TABLE t (m money DEFAULT '1,50' CHECK (m < '1.000,00'), a money[] DEFAULT '{"2,50"}') PARTITION BY RANGE (m);
		CREATE TABLE low PARTITION OF t FOR VALUES FROM ('1,25') TO ('1,75'); INSERT INTO t DEFAULT VALUES;
		PREPARE p AS SELECT '3,50'::money, 4::money::text`)
	c.Want(`EXECUTE p`, "3,50 €|4,00 €")
	c.Run(`RESET lc_monetary; INSERT INTO t DEFAULT VALUES`)
	c.Want(`EXECUTE p`, "$3.50|$4.00")
	c.Want(`SELECT * FROM low`, "$1.50|{$2.50}", "$1.50|{$2.50}")

	// Dumps of earlier releases can have any name.
	c.Notices = nil
	c.Run(`CREATE ROLE r LOGIN; ALTER ROLE r SET lc_time = 'German_Germany.1252'; ALTER ROLE r SET lc_numeric = 'de_DE.UTF-8';
		CREATE FUNCTION f() RETURNS text LANGUAGE sql SET lc_numeric = 'unknown' RETURN to_char(1.5, 'FM9D9')`)
	if len(c.Notices) != 2 {
		t.Errorf("got the warnings %q, want two", c.Notices)
	}
	nodetest.Connect(t, n.URL("r", "postgres")).Want(`SELECT to_char(date '2024-03-05', 'TMMonth'), f(), to_char(1.5, 'FM9D9')`, "March|1.5|1,5")
}
