// Package network implements the functions, operators and casts of inet, cidr, macaddr and macaddr8 (PostgreSQL manual, 9.12).
package network

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/network"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	loop.All(t, "network_", loop.Bytewise)
	t["network_eq"], t["network_ne"] = loop.BytesEqual(loop.EQ), loop.BytesEqual(loop.NE)
	t["network_cmp"] = loop.Cmp(loop.Bytewise)
	t["network_larger"], t["network_smaller"] = loop.Pick(true, loop.Bytewise), loop.Pick(false, loop.Bytewise)
	t["hashinet"] = function.Map1(func(b []byte) int32 { return int32(loop.HashBytes(network.Decode(b).AppendWire(nil), 0)) })
	t["hashinetextended"] = function.Map2(func(b []byte, seed int64) int64 {
		return int64(loop.HashBytes(network.Decode(b).AppendWire(nil), uint64(seed)))
	})
	containment(t)
	masks(t)
	texts(t)
	arithmetic(t)
	macs(t)
	return t
}

type addr = network.Addr

// change is a kernel from an address to another.
func change(f func(a addr) addr) function.Impl {
	return function.Map1(func(b []byte) []byte { return f(network.Decode(b)).Form() })
}

// join is a kernel from two addresses to one.
func join(f func(a, b addr) (addr, error)) function.Impl {
	return function.Map2E(func(a, b []byte) ([]byte, error) {
		out, err := f(network.Decode(a), network.Decode(b))
		return out.Form(), err
	})
}

func containment(t function.Table) {
	test := func(f func(a, b addr) bool) function.Impl {
		return function.Map2(func(a, b []byte) bool { return f(network.Decode(a), network.Decode(b)) })
	}
	t["network_sub"] = test(func(a, b addr) bool { return network.Within(a, b, true) })
	t["network_subeq"] = test(func(a, b addr) bool { return network.Within(a, b, false) })
	t["network_sup"] = test(func(a, b addr) bool { return network.Within(b, a, true) })
	t["network_supeq"] = test(func(a, b addr) bool { return network.Within(b, a, false) })
	t["network_overlap"] = test(network.Overlaps)
	t["inet_same_family"] = test(func(a, b addr) bool { return a.V6 == b.V6 })
}

func masks(t function.Table) {
	t["network_family"] = function.Map1(func(b []byte) int32 { return network.Decode(b).Family() })
	t["network_masklen"] = function.Map1(func(b []byte) int32 { return int32(network.Decode(b).Bits) })
	t["network_network"], t["inet_to_cidr"] = change(addr.Network), change(addr.Network)
	t["network_broadcast"] = change(addr.Broadcast)
	t["network_netmask"], t["network_hostmask"] = change(addr.Netmask), change(addr.Hostmask)
	t["inet_merge"] = join(network.Merge)
	t["inet_set_masklen"] = function.Map2E(func(b []byte, n int32) ([]byte, error) {
		a, err := network.Decode(b).WithBits(int(n))
		return a.Form(), err
	})
	t["cidr_set_masklen"] = function.Map2E(func(b []byte, n int32) ([]byte, error) {
		a, err := network.Decode(b).WithBits(int(n))
		return a.Network().Form(), err
	})
}

func texts(t function.Table) {
	print := func(f func(a addr) []byte) function.Impl {
		return function.Map1(func(b []byte) []byte { return f(network.Decode(b)) })
	}
	t["network_host"] = print(func(a addr) []byte { return a.AppendHost(nil) })
	t["network_show"] = print(func(a addr) []byte { return a.AppendText(nil, true) })
	t["inet_abbrev"] = print(func(a addr) []byte { return a.AppendText(nil, false) })
	t["cidr_abbrev"] = print(func(a addr) []byte { return a.AppendAbbreviated(nil) })
}

func arithmetic(t function.Table) {
	t["inetnot"], t["inetand"], t["inetor"] = change(addr.Not), join(addr.And), join(addr.Or)
	move := func(b []byte, n int64) ([]byte, error) {
		a, err := network.Decode(b).Add(n)
		return a.Form(), err
	}
	t["inetpl"] = function.Map2E(move)
	t["int8pl_inet(int8,inet)"] = function.Map2E(func(n int64, b []byte) ([]byte, error) { return move(b, n) })
	t["inetmi_int8"] = function.Map2E(func(b []byte, n int64) ([]byte, error) { return move(b, -n) })
	t["inetmi"] = function.Map2E(func(a, b []byte) (int64, error) { return network.Decode(a).Sub(network.Decode(b)) })
}
