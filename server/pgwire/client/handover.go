package client

import "errors"

// Movable is Results whose connection can continue its session on the meta leader.
type Movable interface {
	// CanRepeat reports whether the current statement can run again without the client's noticing.
	CanRepeat() bool
	// Move opens the new session from a state. After success the old one has to return ErrMoved.
	Move(state []byte) error
}

// ErrMoved says that the current message is for the session that Move has opened.
var ErrMoved = errors.New("the session has moved to the meta leader")
