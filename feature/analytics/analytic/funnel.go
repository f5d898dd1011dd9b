package analytic

import (
	"cmp"
	"math/bits"

	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

const maxConditions = 32

func declareFunnels(l *library) {
	for _, clock := range [][2]string{{"interval", "timestamptz"}, {"interval", "timestamp"}, {"int8", "int8"}} {
		for _, mode := range []string{"", "mode text, "} {
			aggregate(l, `windowfunnel("window" `+clock[0]+", "+mode+"ts "+clock[1]+", VARIADIC conditions bool[]) int4", addEvent, funnelLevel)
		}
	}
	aggregate(l, "retention(VARIADIC conditions bool[]) int4[]", func(c *conditions, r row) error {
		other, err := r.conditions()
		return cmp.Or(err, c.Merge(&other))
	}, func(c *conditions, _ *function.Env) (any, error) {
		flags := make([]int32, c.count)
		for i := range flags {
			flags[i] = int32(c.met & (c.met >> i) & 1)
		}
		return arrayOf(types.Int4, flags), nil
	})
}

// conditions has a bit for each condition that was met.
type conditions struct {
	met   uint32
	count int
}

func (*conditions) Size() int { return 16 }

func (c *conditions) Merge(o *conditions) error {
	c.met, c.count = c.met|o.met, max(c.count, o.count)
	return nil
}

// conditions reads the last argument. Null counts as false.
func (r row) conditions() (c conditions, err error) {
	a, err := array.Decode(r.bytes(len(r.args)-1), types.BoolType)
	if err != nil {
		return c, err
	}
	if c.count = a.N; a.N < 1 || a.N > maxConditions {
		return c, invalid("there must be between 1 and %d conditions", maxConditions)
	}
	for i, met := range vector.Of[bool](a.Elems)[:a.N] {
		if met && !a.Elems.Null(i) {
			c.met |= 1 << i
		}
	}
	return c, nil
}

// event is a row that meets the condition of a step.
type event struct {
	time int64
	step int
}

type funnelOptions struct {
	window         int64
	strictIncrease bool
}

type funnel = collection[event, funnelOptions]

func (r row) funnelOptions() (o funnelOptions, err error) {
	if r.args[0].Type.BaseType().OID == types.OIDInterval {
		const day, longest = 86400e6, 100e6
		days, micros := value[datetime.Interval](r, 0).SortKey()
		o.window = max(min(days, longest), -longest)*day + micros
	} else {
		o.window = value[int64](r, 0)
	}
	if o.window < 0 {
		return o, invalid("the window must not be negative")
	}
	if o.strictIncrease = len(r.args) == 4; o.strictIncrease {
		_, err = r.choice(1, "mode", "strict_increase")
	}
	return o, err
}

func addEvent(f *funnel, r row) error {
	options, err := r.funnelOptions()
	if err != nil {
		return err
	}
	c, err := r.conditions()
	if err != nil {
		return err
	}
	events := make([]event, 0, maxConditions)
	for ; c.met != 0; c.met &= c.met - 1 {
		events = append(events, event{value[int64](r, len(r.args)-2), bits.TrailingZeros32(c.met)})
	}
	return f.add(options, events...)
}

// funnelLevel returns the length of the longest chain of steps within the window. For each step it keeps the latest start of a chain
// that has reached it. Simultaneous events form a chain if they are taken by ascending step, and cannot if by descending step.
func funnelLevel(f *funnel, env *function.Env) (any, error) {
	direction := 1
	if f.options.strictIncrease {
		direction = -1
	}
	err := f.sort(env, func(a, b event) int { return cmp.Or(cmp.Compare(a.time, b.time), direction*(a.step-b.step)) })
	var starts [maxConditions]int64
	level := 0
	for _, e := range f.items {
		if e.step == 0 {
			starts[0], level = e.time, max(level, 1)
		} else if e.step <= level && uint64(e.time-starts[e.step-1]) <= uint64(f.options.window) {
			starts[e.step], level = starts[e.step-1], max(level, e.step+1)
		}
	}
	return int32(level), err
}
