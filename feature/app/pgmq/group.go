package pgmq

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/vector"
)

// The messages of a FIFO group are read in order. The oldest is the group's head, and only a reader that has locked it, while it is
// visible, takes messages of the group.

const groupOf = `coalesce(headers ->> 'x-pgmq-group', '_default_fifo_group') COLLATE "C"`

// groupReader selects and locks messages for one read.
type groupReader struct {
	queue
	now     *vector.Vector
	limit   int
	indexed bool

	heads    []int64 // known, and not tried yet
	known    int64   // all heads up to this ID have been known
	window   int     // how many messages the last search has looked at
	complete bool    // there are no further heads
}

// head is a locked one.
type head struct {
	id    int64
	group *vector.Vector
}

// claimGrouped makes the counterpart of claim for a way to select messages. It returns them in the order of the selection.
func claimGrouped(selectIDs func(*groupReader) ([]int64, error)) func(call) (rows, error) {
	return func(c call) (rows, error) {
		r := &groupReader{queue: c.queue, now: c.now(), limit: math.MaxInt32, indexed: c.hasGroupIndex(), known: math.MinInt64, window: 16}
		if !c.args[2].Null(0) {
			r.limit = int(integer(c.args[2]))
		}
		if r.limit < 0 {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "qty must not be negative")
		}
		ids, err := selectIDs(r)
		if len(ids) == 0 || err != nil {
			return nil, err
		}
		claimed, err := r.run("UPDATE %[1]s SET vt = $2 + $3 * interval '1 second', read_ct = read_ct + 1 WHERE msg_id = ANY ($1::int8[])"+returningMessage,
			idList(ids), r.now, c.args[1])
		rank := make(map[int64]int, len(ids))
		for i, id := range ids {
			rank[id] = i
		}
		slices.SortFunc(claimed, func(a, b values) int { return cmp.Compare(rank[integer(a[0])], rank[integer(b[0])]) })
		return claimed, err
	}
}

// groupByGroup takes all that it can of one group before the next.
func groupByGroup(r *groupReader) (ids []int64, err error) {
	for len(ids) < r.limit {
		heads, err := r.lockHeads(1)
		if len(heads) == 0 || err != nil {
			return ids, err
		}
		run, err := r.lockRun(heads[0], r.limit-len(ids))
		if err != nil {
			return nil, err
		}
		ids = append(ids, run...)
	}
	return ids, nil
}

// roundRobin takes the first message of each group, then the second, and so on.
func roundRobin(r *groupReader) (ids []int64, err error) {
	heads, err := r.lockHeads(r.limit)
	if err != nil {
		return nil, err
	}
	runs := make([][]int64, len(heads))
	for i, h := range heads {
		if runs[i], err = r.lockRun(h, r.limit-len(heads)+1); err != nil {
			return nil, err
		}
	}
	for layer := 0; len(runs) > 0 && len(ids) < r.limit; layer++ {
		runs = slices.DeleteFunc(runs, func(run []int64) bool { return len(run) == layer })
		for _, run := range runs {
			ids = append(ids, run[layer])
		}
	}
	return ids[:min(len(ids), r.limit)], nil
}

func headsOnly(r *groupReader) (ids []int64, err error) {
	heads, err := r.lockHeads(r.limit)
	return sliceutil.Map(heads, func(h head) int64 { return h.id }), err
}

// lockHeads locks the next n heads that are visible and free, oldest first.
func (r *groupReader) lockHeads(n int) (heads []head, err error) {
	for len(heads) < n && (len(r.heads) > 0 || !r.complete) {
		if len(r.heads) == 0 {
			if err := r.findHeads(); err != nil {
				return nil, err
			}
			continue
		}
		missing := n - len(heads)
		tried := r.heads[:min(len(r.heads), missing+64)]
		locked, err := r.lock(tried, missing)
		if err != nil {
			return nil, err
		}
		for _, row := range locked {
			heads = append(heads, head{integer(row[0]), row[1]})
		}
		if len(locked) == missing {
			tried = tried[:slices.Index(tried, heads[n-1].id)+1]
		}
		r.heads = r.heads[len(tried):]
	}
	return heads, nil
}

// findHeads looks further for heads. The oldest messages have them if the groups are many, and the index finds them all if the groups
// are few. Trying both with a growing effort costs about as much as the better way.
func (r *groupReader) findHeads() error {
	const messagesPerProbe = 16 // that cost as much to scan
	r.window *= 4
	found, err := r.run(fmt.Sprintf("SELECT min(msg_id)::int8, count(*) FROM (SELECT msg_id, %s AS g FROM %%[1]s ORDER BY msg_id LIMIT %d) m GROUP BY g", groupOf, r.window))
	if err != nil {
		return err
	}
	scanned := 0
	for _, row := range found {
		scanned += int(integer(row[1]))
	}
	r.complete = scanned < r.window
	if r.addHeads(found); r.complete || len(r.heads) > 0 || !r.indexed {
		return nil
	}
	probes := r.window / messagesPerProbe
	found, err = r.run(fmt.Sprintf(`WITH RECURSIVE heads AS ((SELECT %[1]s AS g, msg_id FROM %%[1]s ORDER BY 1, 2 LIMIT 1) UNION ALL
		SELECT following.* FROM heads, LATERAL (SELECT %[1]s, msg_id FROM %%[1]s WHERE %[1]s > heads.g ORDER BY 1, 2 LIMIT 1) following)
		SELECT msg_id::int8 FROM heads LIMIT %[2]d`, groupOf, probes))
	if r.complete = len(found) < probes; r.complete {
		r.addHeads(found)
	}
	return err
}

func (r *groupReader) addHeads(found rows) {
	for _, row := range found {
		if id := integer(row[0]); id > r.known {
			r.heads = append(r.heads, id)
		}
	}
	if slices.Sort(r.heads); len(r.heads) > 0 {
		r.known = r.heads[len(r.heads)-1]
	}
}

// lockRun returns a head and its successors, at most n, up to the first that is hidden or locked.
func (r *groupReader) lockRun(h head, n int) ([]int64, error) {
	if n == 1 {
		return []int64{h.id}, nil
	}
	successors := "= $1 AND msg_id > $2 ORDER BY 1"
	if r.indexed { // this order leaves the planner no other way than the index
		successors = ">= $1 AND (" + groupOf + ", msg_id) > ($1, $2) ORDER BY 2, 1"
	}
	found, err := r.run(fmt.Sprintf("SELECT msg_id::int8 FROM (SELECT msg_id, %[1]s AS g FROM %%[1]s WHERE %[1]s %[2]s LIMIT %[3]d) m WHERE g = $1 ORDER BY 1",
		groupOf, successors, r.limit-1), h.group, int8Value(h.id))
	run := []int64{h.id}
	for _, row := range found[:min(len(found), n-1)] {
		run = append(run, integer(row[0]))
	}
	if len(run) == 1 || err != nil {
		return run, err
	}
	locked, err := r.lock(run[1:], n)
	length := 1
	for length <= len(locked) && integer(locked[length-1][0]) == run[length] {
		length++
	}
	return run[:length], err
}

// lock locks the first n of some messages that are visible and free, and returns their IDs and groups.
func (r *groupReader) lock(ids []int64, n int) (rows, error) {
	return r.run("SELECT msg_id::int8, "+groupOf+" FROM %[1]s WHERE msg_id = ANY ($1::int8[]) AND coalesce(vt <= $2, false) ORDER BY msg_id LIMIT $3 FOR UPDATE SKIP LOCKED",
		idList(ids), r.now, int8Value(int64(n)))
}

func (r *groupReader) run(template string, args ...*vector.Vector) (rows, error) {
	return call{r.queue, args}.run(template)
}

func int8Value(n int64) *vector.Vector {
	v := vector.New(types.Int8, 1)
	vector.Of[int64](v)[0], v.Const = n, true
	return v
}

// idList returns the text of an array.
func idList(ids []int64) *vector.Vector {
	v := vector.New(types.Text, 1)
	v.SetString(0, "{"+strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")+"}")
	v.Const = true
	return v
}
