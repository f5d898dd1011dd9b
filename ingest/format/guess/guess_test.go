package guess

import (
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// TestTypes: what people write means one thing, or is text.
func TestTypes(t *testing.T) {
	for text, want := range map[string]*types.Type{
		"0": types.Int8, "-7": types.Int8, " 12 ": types.Int8, "9223372036854775807": types.Int8, "9223372036854775808": types.NumericType,
		"1.50": types.NumericType, ".5": types.NumericType, "0.1234567890123456789": types.NumericType,
		"1e5": types.Float8, "1e99999": types.Text, "0.30000000000000004": types.Float8, "nan": types.Float8, "-Infinity": types.Float8,
		"12E3": types.Text, "0e12": types.Text, "1.2E3": types.Float8, "12E+3": types.Float8,
		"true": types.BoolType, "False": types.BoolType, "t": types.Text, "yes": types.Text,
		"2024-02-29": types.Date, "2023-02-29": types.Text, "31.01.2024": types.Text, "01/02/2024": types.Text,
		"12:30": types.Time, "12:30:01.5": types.Time, "25:00": types.Text,
		"2024-01-31 12:30": types.Timestamp, "2024-01-31T12:30:00.123456": types.Timestamp, "2024-01-31T12:30:00Z": types.Timestamptz,
		"2024-01-31 12:30:00 +0530": types.Timestamptz, "01067": types.Text, "-01": types.Text, "1,5": types.Text, "+49": types.Text, "1.2.3": types.Text, "-": types.Text, "5.": types.Text,
	} {
		if got := Of([]byte(text), '.').Type(); got != want {
			t.Errorf("%q is %s, not %s", text, format.TypeName(got, -1), format.TypeName(want, -1))
		}
	}
}

// TestRead: a text is read as the types that it may have, and as no others.
func TestRead(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 2))
	for range 300_000 {
		var text []byte
		for range 1 + r.IntN(12) {
			text = append(text, "0123456789.-:e T20+"[r.IntN(19)])
		}
		if r.IntN(3) == 0 {
			text = append([]byte("2024-02-2"), text...)
		}
		may := Of(text, '.')
		for i, kind := range byKind {
			if got := Read(kind, '.', text, vector.New(kind, 1), 0); got != (may&(1<<i) != 0) && !(kind == types.Float8 && got) { // a double also reads what it cannot keep all digits of
				t.Fatalf("%q may be %b, and is read as %s: %v", text, may, kind.Name, got)
			}
		}
	}
}

// TestHasScale compares the shortcut with the input function.
func TestHasScale(t *testing.T) {
	random, taken := rand.New(rand.NewPCG(1, 2)), 0
	for range 20000 {
		text := make([]byte, 1+random.IntN(6))
		for i := range text {
			text[i] = "0019.-"[random.IntN(6)]
		}
		mod, _ := numeric.Typmod(1+random.IntN(5), random.IntN(5)-1)
		short, long := vector.New(types.NumericType, 1), vector.New(types.NumericType, 1)
		if !HasScale(text, mod) || !Read(types.NumericType, '.', text, short, 0) {
			continue
		}
		taken++
		err := format.ParseText(nil, types.NumericType, mod, string(text), long, 0)
		if err != nil || string(format.AppendText(nil, nil, short, 0)) != string(format.AppendText(nil, nil, long, 0)) {
			t.Errorf("%s with modifier %d: %v", text, mod, err)
		}
	}
	if taken == 0 {
		t.Error("no text had the scale")
	}
}
