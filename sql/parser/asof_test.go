package parser

import "testing"

func TestAsOfJoin(t *testing.T) {
	for sql, want := range map[string]int{
		"FROM a ASOF JOIN b USING (t)":                    7,
		"FROM a asof left join b ON 'asof' = b.t -- asof": 7,
		"FROM a AS asof JOIN b USING (t)":                 -1,
		`FROM a "asof" JOIN b USING (t)`:                  -1,
		"FROM a asof JOIN b ON asof.t = b.t":              -1,
		"FROM a asof\n JOIN b USING (t)":                  -1,
		"FROM a asof, b":                                  -1,
	} {
		if got := AsOfJoin(sql); got != want {
			t.Errorf("%s: %d", sql, got)
		}
	}
}
