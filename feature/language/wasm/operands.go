package wasm

import "encoding/binary"

// signatures has the number of results less the number of parameters, for each type and function.
type signatures struct{ types, functions []int }

// operands follows an upper bound of the height of a function's operand stack. The compiler treats each operand like a variable.
type operands struct {
	*signatures
	height int
	blocks []struct{ start, end int } // the heights of each open block
}

// effectAt returns 0 for an invalid index, which wazero rejects.
func effectAt(effects []int, index uint64) int {
	if index < uint64(len(effects)) {
		return effects[index]
	}
	return 0
}

// apply accounts for the instruction at the start of code.
func (s *operands) apply(code []byte) {
	immediate, size := binary.Uvarint(code[1:])
	s.height = max(0, s.height+s.effect(code[0], immediate))
	switch op, last := code[0], len(s.blocks)-1; {
	case op >= 0x02 && op <= 0x04: // block, loop, if
		end := s.height
		if size > 0 && code[size]&0x40 == 0 { // not negative, so the index of a type
			end += effectAt(s.types, immediate)
		} else if immediate != 0x40 {
			end++
		}
		s.blocks = append(s.blocks, struct{ start, end int }{s.height, max(0, end)})
	case op == 0x05 && last >= 0: // else
		s.height = s.blocks[last].start
	case op == 0x0b && last >= 0: // end
		s.height, s.blocks = s.blocks[last].end, s.blocks[:last]
	}
}

// effect returns at least what an instruction adds to the height.
func (s *signatures) effect(op byte, immediate uint64) int {
	switch {
	case op == 0x10: // call
		return effectAt(s.functions, immediate)
	case op == 0x11: // call_indirect
		return effectAt(s.types, immediate) - 1
	case op == 0x20, op == 0x23, op == 0x3f, op == 0xfc && immediate == 16, // local.get, global.get, memory.size, table.size
		op >= 0x41 && op <= 0x44, op == 0xd0, op == 0xd2, op == 0xfd && immediate == 12: // constants
		return 1
	case op == 0x04, op == 0x0d, op == 0x1a, op == 0x21, op == 0x24, // if, br_if, drop, local.set, global.set
		op >= 0x46 && op <= 0x66 && op != 0x50,                                                                 // comparisons
		op >= 0x6a && op <= 0x78, op >= 0x7c && op <= 0x8a, op >= 0x92 && op <= 0x98, op >= 0xa0 && op <= 0xa6: // binary arithmetic
		return -1
	case op == 0x1b, op == 0x1c, op >= 0x36 && op <= 0x3e, op == 0xfd && immediate == 11: // select, stores
		return -2
	case op == 0xfc && (immediate == 10 || immediate == 11): // memory.copy, memory.fill
		return -3
	}
	return 0
}
