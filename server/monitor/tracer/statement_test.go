package tracer

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestValuesOfSettingsAreRedacted(t *testing.T) {
	testsize.Slow(t)
	for sql, want := range map[string]string{
		`/**/ set app.token = secret`:         `set app.token = ?`,
		`ALTER SYSTEM SET a.b TO "x=secret"`:  `ALTER SYSTEM SET a.b TO ?`,
		`ALTER ROLE r SET a.b=secret, secret`: `ALTER ROLE r SET a.b= ?`,
		`UPDATE t SET a = b WHERE c = 1`:      `UPDATE t SET a = b WHERE c = ?`,
	} {
		var s Span
		if s.SetQuery(sql, false); s.data.Attributes[0].Value != want {
			t.Errorf("%s becomes %s", sql, s.data.Attributes[0].Value)
		}
	}
}
