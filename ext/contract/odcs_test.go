package contract

import "testing"

// FuzzDocument checks that any text is either refused or compiled, without a panic.
func FuzzDocument(f *testing.F) {
	f.Add("schema: [{name: t, properties: [{name: a, unique: true, quality: [{metric: missingValues, arguments: {missingValues: [null, 1]}, mustBe: 0}]}]}]")
	f.Add(`{"schema": [{"name": "t"}], "team": [{"role": "owner"}], "slaProperties": [{"property": "latency", "value": 4, "unit": "d", "element": "t"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		converted, err := toJSON(text)
		if err != nil {
			return
		}
		d, err := parse(converted)
		if err != nil {
			return
		}
		_, _ = d.owner(), d.consumers()
		checks, _ := compile(&contract{promises: promises{Relations: make([]relationPromise, len(d.Schema))}}, d)
		for _, c := range checks {
			if len(c.bounds) == 0 {
				t.Errorf("the check %q can never fail", c.rule)
			}
		}
	})
}
