package kafka_fdw_test

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestSpellings(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	f.send(0, `{"id": 1.0, "day": "03.04.2026", "amount": "1.300,50 €"}`)
	f.Run("CREATE TABLE bank (id int, day date, amount numeric); SELECT datapunk.create_pipeline('p', 'source', 'bank')")
	f.AwaitFailure("date_order")
	f.Run(`SELECT datapunk.alter_pipeline('p', options => '{"date_order": "dmy"}')`)
	f.Await("TABLE bank", "1|2026-04-03|1300.50")
	f.Restart()
	f.send(0, `{"id": 2, "amount": "1.250"}`)
	f.Await("SELECT amount FROM bank WHERE id = 2", "1250")
}
