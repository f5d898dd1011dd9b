package pgaudit

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

func TestJSONRoundTrip(t *testing.T) {
	for _, text := range []string{"plain <text>", "a\"b", `a\b`, "a\nb", "é"} {
		want, got := record{Time: time.Unix(7, 5).UTC(), Columns: []string{text}, Rows: new(int64)}, record{}
		for field, value := range reflect.ValueOf(&want).Elem().Fields() {
			if value.CanInt() {
				value.SetInt(int64(field.Index[0] + 1))
			} else if value.Kind() == reflect.String {
				value.SetString(field.Name + text)
			}
		}
		if err := json.Unmarshal(want.appendJSON(nil), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v", want.appendJSON(nil), err)
		}
	}
}
