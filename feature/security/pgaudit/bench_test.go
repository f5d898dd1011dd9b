package pgaudit_test

import (
	"testing"

	"datapunk/server/nodetest"
)

func BenchmarkUpdate(b *testing.B) {
	for _, classes := range []string{"none", "write"} {
		b.Run(classes, func(b *testing.B) {
			n := nodetest.Start(b, "pgaudit.log="+classes, "pgaudit.log_destination=table", "synchronous_commit=off")
			n.Run("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
			b.ReportAllocs()
			for b.Loop() {
				n.Run("UPDATE t SET n = n + 1 WHERE id = 1")
			}
		})
	}
}
