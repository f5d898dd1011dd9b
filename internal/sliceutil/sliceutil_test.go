package sliceutil

import (
	"reflect"
	"strconv"
	"testing"
)

func TestOperations(t *testing.T) {
	list, odd := []int{2, 3, 5}, func(n int) bool { return n%2 == 1 }
	_, found := Find(list[:1], odd)
	for i, c := range []struct{ got, want any }{
		{Map(list, strconv.Itoa), []string{"2", "3", "5"}},
		{Map([]int{}, strconv.Itoa), []string(nil)},
		{Filter(list, odd), []int{3, 5}},
		{Filter(list[:1], odd), []int(nil)},
		{First(list, odd), 3},
		{First(list[:1], odd), 0},
		{found, false},
		{All(list, odd), false},
		{All(list[1:], odd), true},
		{AppendUnique(list, 3), []int{2, 3, 5}},
		{AppendUnique(list, 7), []int{2, 3, 5, 7}},
		{Reversed(list), []int{5, 3, 2}},
		{list, []int{2, 3, 5}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("case %d: got %#v, want %#v", i, c.got, c.want)
		}
	}
}
