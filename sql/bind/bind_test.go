package bind_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/sql/sqltest"
)

// TestUnderstood binds the statements of testdata/understood.txt, each the smallest one for a rule. Whole statements of every kind
// are in testdata/*.sql, which TestExplain of test/logic runs.
func TestUnderstood(t *testing.T) {
	testsize.Slow(t)
	w := sqltest.New(t, "t(a int4 not null, b text, c numeric, d date, e _int4)", "u(a int4, f float8)")
	sqltest.Golden(t, "testdata/understood.txt", func(sql string) string {
		q, err := w.Bind(sql)
		if err != nil {
			return sqltest.Answer("", err)
		}
		return sqltest.Answer(w.Show(q))
	})
}
