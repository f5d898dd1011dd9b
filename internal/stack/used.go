//go:build amd64 || arm64

package stack

// used is the bytes between the top of the stack and the caller. The runtime's record of a goroutine begins with the two ends of
// its stack; runtime/cgo relies on that too.
func used() uintptr

// self is the address of that record, which stays while the goroutine lives.
func self() uintptr
