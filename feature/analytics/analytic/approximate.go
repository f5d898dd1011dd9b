package analytic

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"datapunk/ext"
	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

func declareDistinct(l *library) {
	add := func(h *sketch.HyperLogLog, buckets int32, r row) error {
		if !h.Configured() && allReadInput(r.env) {
			h.Input = inputOf(r.args[len(r.args)-1].Type)
		}
		if err := h.Configure(int(buckets)); err != nil {
			return err
		}
		hash, err := stableHash(r, len(r.args)-1)
		h.Add(hash)
		return err
	}
	summarize(l, "hyperloglog(buckets int4, value anyelement) hyperloglog", func(h *sketch.HyperLogLog, r row) error { return add(h, value[int32](r, 0), r) })
	summarize(l, "approx_count_distinct(value anyelement) hyperloglog", func(h *sketch.HyperLogLog, r row) error { return add(h, 32768, r) })
	summarize(l, "rollup(hyperloglog) hyperloglog", mergeStored[sketch.HyperLogLog])
	accessor(l, "distinct_count(hyperloglog) int8", (*sketch.HyperLogLog).Count)
	accessor(l, "stderror(hyperloglog) float8", (*sketch.HyperLogLog).StandardError)
}

// stableHash returns a hash of an argument that is part of the stored format. Integers of all widths hash alike.
func stableHash(r row, k int) (uint64, error) {
	v, t := r.args[k], r.args[k].Type.BaseType()
	var integer int64
	switch t.OID {
	case types.OIDInt2:
		integer = int64(value[int16](r, k))
	case types.OIDInt4:
		integer = int64(value[int32](r, k))
	case types.OIDInt8:
		integer = value[int64](r, k)
	case types.OIDText, types.OIDVarchar, types.OIDBytea:
		return xxhash.Sum64(r.bytes(k)), nil
	default:
		if keycodec.Supported(t) != nil || containsEnum(t) {
			return 0, pgerr.Unsupported("a hyperloglog of type %s", t.Name).WithHint("Cast the value to text.")
		}
		return xxhash.Sum64(keycodec.Append(make([]byte, 0, 32), keycodec.Column{Type: t, Collation: types.CCollation}, v, v.Index(r.i))), nil
	}
	return xxhash.Sum64(binary.LittleEndian.AppendUint64(make([]byte, 0, 8), uint64(integer))), nil
}

// allReadInput reports whether every member of the cluster can decode a hyperloglog with its input type.
func allReadInput(env *function.Env) bool {
	s, err := ext.SessionOf(env)
	return err != nil || ext.ClusterVersion(s.Host()).Active >= clusterversion.VerifiesCopies
}

// inputOf returns sketch.HyperLogLog.Input, which is the same for the types that stableHash treats alike.
func inputOf(t *types.Type) uint64 {
	switch t.BaseType().OID {
	case types.OIDInt2, types.OIDInt4:
		t = types.Int8
	case types.OIDVarchar, types.OIDBytea:
		t = types.Text
	}
	return xxhash.Sum64String(structure(t)) | 1
}

// structure describes a type without what a restore or a rename would change.
func structure(t *types.Type) string {
	switch t = t.BaseType(); {
	case t.IsArray():
		return structure(t.Elem) + "[]"
	case t.Subtype != nil:
		return "<" + structure(t.Subtype) + ">"
	case t.Fields != nil:
		return "(" + textutil.Join(t.Fields, ",", func(f types.Field) string { return structure(f.Type) }) + ")"
	}
	return t.Name
}

// containsEnum finds the types whose keys may differ after a dump and restore.
func containsEnum(t *types.Type) bool {
	t = t.Root()
	if slices.ContainsFunc(t.Fields, func(f types.Field) bool { return containsEnum(f.Type) }) {
		return true
	}
	return t.Kind == types.Enum || t.IsArray() && containsEnum(t.Elem) || t.Subtype != nil && containsEnum(t.Subtype)
}

func declarePercentiles(l *library) {
	add := func(u *sketch.UDDSketch, size int32, maxError, x float64) error {
		err := u.Configure(int64(size), maxError)
		if err == nil {
			u.Add(x)
		}
		return err
	}
	summarize(l, "uddsketch(size int4, max_error float8, value float8) uddsketch", func(u *sketch.UDDSketch, r row) error {
		return add(u, value[int32](r, 0), r.float(1), r.float(2))
	})
	summarize(l, "percentile_agg(value float8) uddsketch", func(u *sketch.UDDSketch, r row) error { return add(u, 200, 0.001, r.float(0)) })
	summarize(l, "rollup(uddsketch) uddsketch", mergeStored[sketch.UDDSketch])
	method(l, "approx_percentile(percentile float8, sketch uddsketch) float8", 1, func(u *sketch.UDDSketch, r row) (any, error) {
		values, err := u.Percentiles(r.float(0))
		if err != nil {
			return nil, err
		}
		return values[0], nil
	})
	method(l, "approx_percentile_array(percentiles float8[], sketch uddsketch) float8[]", 1, func(u *sketch.UDDSketch, r row) (any, error) {
		a, err := array.Decode(r.bytes(0), types.Float8)
		if err != nil {
			return nil, err
		} else if a.Elems.Nulls.Any() {
			return nil, invalid("percentiles must not be null")
		}
		values, err := u.Percentiles(vector.Of[float64](a.Elems)[:a.N]...)
		return arrayOf(types.Float8, values), err
	})
	method(l, "approx_percentile_rank(value float8, sketch uddsketch) float8", 1, func(u *sketch.UDDSketch, r row) (any, error) { return u.Rank(r.float(0)), nil })
	accessor(l, "error(uddsketch) float8", (*sketch.UDDSketch).RelativeError)
	accessor(l, "mean(uddsketch) float8", (*sketch.UDDSketch).Mean)
	accessor(l, "num_vals(uddsketch) float8", func(u *sketch.UDDSketch) float64 { return float64(u.Count) })
	accessor(l, "min_val(uddsketch) float8", func(u *sketch.UDDSketch) any { return when(u.Count > 0, u.Min) })
	accessor(l, "max_val(uddsketch) float8", func(u *sketch.UDDSketch) any { return when(u.Count > 0, u.Max) })
}
