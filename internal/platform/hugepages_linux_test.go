package platform

import (
	"slices"
	"testing"
)

func TestLargeMappings(t *testing.T) {
	parts, size := memory([]byte(`00400000-00403000 r--p 00000000 fe:00 9978034   /bin/x
1000000-2000000 rw-p 00000000 00:00 0
2000000-2800000 rw-p 00000000 00:00 0
2800000-2900000 ---p 00000000 00:00 0
2900000-3000000 rw-p 00000000 00:00 0
4000000-5000000 rw-p 00000000 00:00 0
5000000-5001000 rw-p 00000000 00:00 0    [stack]
6000000-7000000 rw-p 00000000 00:00 0    [heap]
`))
	if want := []part{{0x1000000, 0x2800000}, {0x4000000, 0x5000000}, {0x6000000, 0x7000000}}; !slices.Equal(parts, want) || size != 0x3800000 {
		t.Errorf("%#x of %#x, want %#x", parts, size, want)
	}
}
