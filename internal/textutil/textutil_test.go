package textutil

import (
	"strconv"
	"testing"
)

func TestText(t *testing.T) {
	for _, c := range [][2]string{
		{When(true, "a") + When(false, "b"), "a"},
		{Commas([]int{1, 2}, strconv.Itoa), "1, 2"},
		{JSON([]string{`"`}), `["\""]`},
		{Array(nil), "{}"},
		{Array([]string{`a"\`, "NULL"}), `{"a\"\\","NULL"}`},
		{LowerASCII("AZ\u0130\xff"), "az\u0130\xff"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
