package window

import (
	"math"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// frames computes the window frame of each row.
type frames struct {
	function.Frame
	w          *Window
	peers      *peerGroup // the current row's peer group
	noParts    bool       // no call needs Frame.Parts
	start, end int64      // offsets of ROWS and GROUPS
	// These track a frame's start and end if it is given as offset PRECEDING or FOLLOWING: the first pair in GROUPS
	// mode, and the second in RANGE mode. They are nil in other modes.
	startGroup, endGroup *peerGroup
	startValue, endValue *rangeBound
	parts                [3][2]int
}

// newFrames evaluates the offsets of the window's frame clause, and returns a frames for it.
func newFrames(w *Window) (*frames, error) {
	f := &frames{w: w}
	frame := &w.node.Frame
	f.peers = newPeerGroup(w)
	f.noParts = frame.Exclude == logical.ExcludeNone && !slices.ContainsFunc(w.calls, func(c *call) bool { return c.node.Func.Impl.Window != nil })
	if frame.Mode == logical.Groups {
		f.startGroup, f.endGroup = newPeerGroup(w), newPeerGroup(w)
	}
	var value *vector.Vector
	var err error
	if f.start, value, err = offset(w.start, frame.Mode, "starting"); err != nil {
		return nil, err
	}
	if value != nil {
		if f.startValue, err = newRangeBound(w, value, true); err != nil {
			return nil, err
		}
	}
	if f.end, value, err = offset(w.end, frame.Mode, "ending"); err != nil {
		return nil, err
	}
	if value != nil {
		f.endValue, err = newRangeBound(w, value, false)
	}
	return f, err
}

// offset evaluates a frame offset: as a value for RANGE, and as a count for ROWS and GROUPS.
func offset(e *eval.Eval, mode logical.FrameMode, what string) (int64, *vector.Vector, error) {
	if e == nil {
		return 0, nil, nil
	}
	v, err := e.Value()
	if err != nil {
		return 0, nil, err
	}
	if v.Null(0) {
		return 0, nil, pgerr.Newf(pgerr.NullValueNotAllowed, "frame %s offset must not be null", what)
	}
	if mode == logical.Range {
		return 0, v, nil
	}
	n := vector.Of[int64](v)[0]
	if n < 0 {
		return 0, nil, pgerr.Newf(pgerr.InvalidPrecedingOrFollowingSize, "frame %s offset must not be negative", what)
	}
	return min(n, math.MaxInt32), nil, nil
}

func (f *frames) begin() {
	f.Frame = function.Frame{}
	for _, g := range []*peerGroup{f.peers, f.startGroup, f.endGroup} {
		if g != nil {
			g.begin()
		}
	}
	for _, e := range []*rangeBound{f.startValue, f.endValue} {
		if e != nil {
			e.begin()
		}
	}
}

// skipTo jumps ahead, so that row can be the next one whose frame is requested. A parallel worker uses it to pass over
// the rows of other workers.
func (f *frames) skipTo(row int) error {
	for _, e := range []*rangeBound{f.startValue, f.endValue} {
		if e != nil {
			e.far = true
		}
	}
	if !f.w.readsPeers {
		return nil
	}
	return f.peers.skipBefore(row)
}

// last returns the first row of the last loaded peer group.
func (f *frames) last() (int, error) {
	row := f.w.rows.Len() - 1
	at, err := f.peers.look.At(row)
	if err != nil {
		return 0, err
	}
	// The rows are in memory, all in one block.
	for cols := f.peers.look.Block.Cols; at > 0 && f.w.order.same(cols, at-1, cols, at); at-- {
		row--
	}
	return row, nil
}

// of returns the frame of a row. Rows must be requested in ascending order.
func (f *frames) of(row int) (*function.Frame, error) {
	f.Row = row
	frame, n := &f.w.node.Frame, f.w.rows.Len()
	fresh := row >= f.peers.end && f.w.readsPeers
	if fresh {
		if _, err := f.peers.next(); err != nil {
			return nil, err
		}
		f.Group, f.Peer, f.PeerEnd = f.peers.number, f.peers.first, f.peers.end
	}
	if frame.Mode == logical.RowsMode {
		f.Start, f.End = bound(frame.Start, int(f.start), row, span{0, n}), bound(frame.End, int(f.end), row+1, span{0, n})
	} else if !f.w.readsPeers {
		f.Start, f.End = 0, n // at most first_value reads the frame, and only its start
	} else if fresh {
		// In RANGE and GROUPS mode all peers (rows with equal ORDER BY keys) have the same frame, so it is computed
		// only for the first.
		var err error
		if f.Start, err = f.groupBound(frame.Start, f.start, f.startGroup, f.startValue, false); err != nil {
			return nil, err
		}
		if f.End, err = f.groupBound(frame.End, f.end, f.endGroup, f.endValue, true); err != nil {
			return nil, err
		}
	}
	f.Start = max(0, min(f.Start, n))
	f.End = max(f.Start, min(f.End, n))
	if !f.noParts {
		f.exclude()
	}
	return &f.Frame, nil
}

// groupBound returns the start or the exclusive end of a RANGE or GROUPS frame, which is a boundary between peer
// groups.
func (f *frames) groupBound(b logical.Bound, offset int64, g *peerGroup, value *rangeBound, after bool) (int, error) {
	switch b {
	case logical.UnboundedPreceding:
		return 0, nil
	case logical.UnboundedFollowing:
		return f.w.rows.Len(), nil
	case logical.CurrentRow:
		if after {
			return f.PeerEnd, nil
		}
		return f.Peer, nil
	case logical.Preceding:
		offset = -offset
	}
	if value != nil {
		return value.of(f.Row)
	}
	number := f.Group + int(offset)
	if number < 0 {
		return 0, nil
	}
	there, err := g.to(number)
	switch {
	case !there || err != nil:
		return f.w.rows.Len(), err
	case after:
		return g.end, nil
	}
	return g.first, nil
}

// exclude applies the EXCLUDE clause: it sets f.Parts to the ranges of the frame's rows that remain.
func (f *frames) exclude() {
	f.Parts = f.parts[:0]
	switch f.w.node.Frame.Exclude {
	case logical.ExcludeCurrent:
		f.part(f.Start, min(f.End, f.Row))
		f.part(max(f.Start, f.Row+1), f.End)
	case logical.ExcludeGroup:
		f.part(f.Start, min(f.End, f.Peer))
		f.part(max(f.Start, f.PeerEnd), f.End)
	case logical.ExcludeTies:
		f.part(f.Start, min(f.End, f.Peer))
		f.part(max(f.Start, f.Row), min(f.End, f.Row+1))
		f.part(max(f.Start, f.PeerEnd), f.End)
	default:
		f.part(f.Start, f.End)
	}
}

func (f *frames) part(from, to int) {
	if from < to {
		n := len(f.Parts)
		f.Parts = f.Parts[:n+1]
		f.Parts[n][0], f.Parts[n][1] = from, to // an array literal would be copied through memory
	}
}
