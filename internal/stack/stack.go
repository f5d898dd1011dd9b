// Package stack tells how much of its stack a goroutine has taken, and unwinds it (unwind.go). Go ends the whole process when one
// passes a gigabyte.
//
// The parser bounds how deep one text is, and calls have a bound of their own. That is not enough where texts meet: a function whose
// body is deep may call itself. What goes from one text into another asks here first.
package stack

import "datapunk/internal/pgerr"

// most leaves room for the deepest text, and for the copy that is made when a stack grows.
const most = 100 << 20

// Check gives 54001 if the goroutine should go no deeper.
func Check() error {
	if used() > most {
		return pgerr.TooDeep()
	}
	return nil
}
