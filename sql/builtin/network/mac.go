package network

import (
	"bytes"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/network"
)

func macs(t function.Table) {
	for _, name := range []string{"macaddr", "macaddr8"} {
		loop.All(t, name+"_", loop.Bytewise)
		t[name+"_eq"], t[name+"_ne"] = loop.BytesEqual(loop.EQ), loop.BytesEqual(loop.NE)
		t[name+"_cmp"] = loop.Cmp(loop.Bytewise)
		t["hash"+name] = function.Map1(func(m []byte) int32 { return int32(loop.HashBytes(m, 0)) })
		t["hash"+name+"extended"] = function.Map2(func(m []byte, seed int64) int64 { return int64(loop.HashBytes(m, uint64(seed))) })
		t[name+"_not"] = function.Map1(func(m []byte) []byte { return each(m, func(_ int, x byte) byte { return ^x }) })
		t[name+"_and"] = function.Map2(func(a, b []byte) []byte { return each(a, func(k int, x byte) byte { return x & b[k] }) })
		t[name+"_or"] = function.Map2(func(a, b []byte) []byte { return each(a, func(k int, x byte) byte { return x | b[k] }) })
		t[name+"_trunc"] = function.Map1(func(m []byte) []byte {
			const maker = 3 // the bytes that identify the manufacturer
			return each(m, func(k int, x byte) byte {
				if k < maker {
					return x
				}
				return 0
			})
		})
	}
	t["macaddrtomacaddr8"], t["macaddr8tomacaddr"] = function.Map1(network.WidenMac), function.Map1E(network.NarrowMac)
	t["macaddr8_set7bit"] = function.Map1(func(m []byte) []byte {
		m = bytes.Clone(m)
		m[0] |= 2
		return m
	})
}

func each(m []byte, f func(k int, x byte) byte) []byte {
	out := make([]byte, len(m))
	for k, x := range m {
		out[k] = f(k, x)
	}
	return out
}
