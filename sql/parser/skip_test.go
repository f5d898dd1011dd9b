package parser

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/sqlscan"
)

// TestSkip: in random texts, the brackets outside of strings and comments are those that the grammar's scanner finds.
func TestSkip(t *testing.T) {
	pieces := []string{"'", "'", "''", "E'", " e'", `\`, `"`, "--", "/*", "*/", "+", "\n", "\r", " ", "$$", "$a$", "a", "(", "(", "("}
	r, compared := rand.New(rand.NewPCG(1, 7)), 0
	for range 30_000 {
		var b strings.Builder
		for range 1 + r.IntN(12) {
			b.WriteString(pieces[r.IntN(len(pieces))])
		}
		sql := b.String()
		scanned, err := pg.Scan(joined(sql))
		if err != nil || strings.Contains(sql, "$E'") {
			continue
		}
		var want, got []int
		for _, token := range scanned.Tokens {
			if token.Token == pg.Token_ASCII_40 {
				want = append(want, int(token.Start))
			}
		}
		for i := 0; i < len(sql); i = sqlscan.End(sql, i) {
			if sql[i] == '(' {
				got = append(got, i)
			}
		}
		if compared++; !slices.Equal(got, want) {
			t.Fatalf("%q has brackets at %v, not %v", sql, want, got)
		}
	}
	if compared < 3000 {
		t.Errorf("only %d texts were compared", compared)
	}
}
