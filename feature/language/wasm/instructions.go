package wasm

import (
	"bytes"

	"datapunk/internal/budget"
)

// Limits of one function. wazero looks each variable up in each basic block, recursively, and keeps the results.
const (
	maxFunctionSize = 2 << 20
	maxBranches     = 1 << 15
	maxLoopDepth    = 200
	maxWork         = 1 << 24 // branches times variables
	maxUnchecked    = 2000    // consecutive instructions without a check of the deadline
)

// maxStoredBranches replaces maxBranches in hardenStored.
const maxStoredBranches = 1 << 17

// maxCost bounds the time to compile a module. It is a sum over the functions, mostly of the squares of their branches and lengths.
const maxCost = 1 << 31

// charge adds to the module's cost, and reports whether it is still acceptable.
func (r *reader) charge(cost uint64) bool {
	r.cost += cost
	return r.require(r.stored || r.cost <= maxCost, "it would take too long to compile")
}

// scans is the cost of wazero's passes over all types, imports and exports, which it repeats for each function and export.
func (f *findings) scans() uint64 {
	return uint64(len(f.functions))*(2*uint64(len(f.types))+f.imports+f.exports/4) + f.exports*f.imports
}

// instruction is what harden needs to know about one.
type instruction struct {
	branches, calls uint64
	traps           uint64 // conditions on which it traps, each of which becomes code
	bulk            bool   // its duration depends on an operand
}

// instructions checks that a function can be compiled, and appends its instructions with checks of the deadline.
func (r *reader) instructions(out []byte, locals uint64) []byte {
	const bytesPerWork, bytesPerByte, bytesPerTrap = 32, 256, 4096 // estimates of the compiler's memory
	size := uint64(len(r.rest))
	r.require(size <= maxFunctionSize, "a function is too large")
	var n, branches, calls, traps uint64
	var held, carried uint64 // operands, summed over the instructions and over the branches
	stack := operands{signatures: &r.signatures}
	loops := []int{0} // for each open block, how many loops enclose its content
	for ; len(r.rest) > 0 && r.err == nil; n++ {
		from := r.rest
		in := r.instruction()
		switch last := len(loops) - 1; {
		case from[0] == 0x02, from[0] == 0x04: // block, if
			loops = append(loops, loops[last])
		case from[0] == 0x03: // loop
			loops = append(loops, loops[last]+1)
			r.require(r.stored || loops[last] < maxLoopDepth || bytes.HasPrefix(from, []byte(emptyLoop)),
				"loops are nested too deeply")
		case from[0] == 0x0b && last > 0: // end
			loops = loops[:last]
		}
		if in.bulk || n%maxUnchecked == 0 {
			out = append(out, emptyLoop...)
			in.branches++
		}
		stack.apply(from)
		held, carried = held+uint64(stack.height), carried+in.branches*uint64(stack.height)
		out = append(out, from[:len(from)-len(r.rest)]...)
		branches, calls, traps = branches+in.branches, calls+in.calls, traps+in.traps
	}
	const workPerReload, costPerWork = 8, 8 // each call reloads the mutable globals
	work := branches*(locals+r.arity+r.mutable) + calls*(r.arity+workPerReload*r.mutable) + r.globals
	const ordinaryLength, costPerTrap = 1 << 15, 256
	excess := n - min(n, ordinaryLength) // register allocation is quadratic in the number of live values
	r.longest = max(r.longest, n)        // the compiler clears its buffers for each function, and they never shrink
	fits := branches <= maxBranches && max(work, carried) <= maxWork
	if r.stored {
		fits = branches <= maxStoredBranches && branches*(locals+r.arity)+calls*r.arity <= maxWork
	}
	r.require(fits, "a function has too many branches and variables")
	work += carried
	if r.charge(branches*branches + max(excess*excess, held)/32 + costPerWork*work + costPerTrap*traps + calls*r.imports/2 + r.longest/8) {
		r.err = budget.Check(int64(bytesPerWork*work + bytesPerByte*size + bytesPerTrap*traps))
	}
	return out
}

// instruction reads an opcode and its immediate operands. wazero rejects unknown opcodes.
func (r *reader) instruction() (in instruction) {
	switch op := r.byte(); {
	case op >= 0x02 && op <= 0x04, op == 0x0c, op == 0x0d: // block, loop, if, br, br_if
		r.integers(1)
		in.branches = 1
	case op == 0x0e: // br_table
		in.branches = r.vector(r.index) + 1
		r.index()
	case op == 0x10, op == 0x11: // call, call_indirect
		r.integers(int(op) - 0x0f)
		in.calls, in.traps = 1, 3*uint64(op-0x10)
	case op == 0x1c: // select with types
		r.vector(r.valueType)
	case op >= 0x20 && op <= 0x26, op >= 0x3f && op <= 0x42, op == 0xd0, op == 0xd2: // an index or an integer constant
		r.integers(1)
	case op >= 0x28 && op <= 0x3e: // loads and stores
		r.integers(2)
		in.traps = 1
	case op >= 0x6d && op <= 0x70, op >= 0x7f && op <= 0x82, op >= 0xa8 && op <= 0xab, op >= 0xae && op <= 0xb1: // div, rem, trunc
		in.traps = 2
	case op == 0x43: // f32.const
		r.take(4)
	case op == 0x44: // f64.const
		r.take(8)
	case op == 0xfc:
		switch r.number() {
		case 8, 10, 12, 14: // init and copy
			r.integers(2)
			in.bulk = true
		case 11, 17: // fill
			r.integers(1)
			in.bulk = true
		case 9, 13, 15, 16: // drop, grow and size
			r.integers(1)
		}
	case op == 0xfd:
		r.simd()
		in.traps = 1 // at most
	}
	return in
}

func (r *reader) simd() {
	switch op := r.number(); {
	case op <= 11, op == 92, op == 93: // loads and stores
		r.integers(2)
	case op == 12, op == 13: // v128.const, i8x16.shuffle
		r.take(16)
	case op >= 21 && op <= 34: // extract and replace a lane
		r.take(1)
	case op >= 84 && op <= 91: // load and store a lane
		r.integers(2)
		r.take(1)
	}
}

// integers skips signed or unsigned integers.
func (r *reader) integers(n int) {
	for n > 0 {
		if r.byte() < 0x80 {
			n--
		}
	}
}
