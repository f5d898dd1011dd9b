package fulltext

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// change is a kernel from a document to another.
func change(f func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error)) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		d, err := f(textsearch.Decode(args[0].String(i)), args, i)
		return put(d, err, i, out)
	})
}

func put(d textsearch.Document, err error, i int, out *vector.Vector) error {
	if err != nil {
		return err
	}
	b, err := d.Encode()
	if err == nil {
		out.SetBytes(i, b)
	}
	return err
}

// weight reads the letter of a weight; any other byte is an error that shows it.
func weight(letter byte) (int, error) {
	w, ok := textsearch.ParseWeight(letter)
	switch {
	case ok:
		return w, nil
	case letter < ' ' || letter > '~':
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized weight: \"\\%03o\"", letter)
	}
	return 0, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized weight: \"%c\"", letter)
}

func documents(t function.Table) {
	t["tsvector_strip"] = change(func(d textsearch.Document, _ []*vector.Vector, _ int) (textsearch.Document, error) {
		return d.Strip(), nil
	})
	t["tsvector_length"] = function.Map1(func(s string) int32 { return int32(len(textsearch.Decode(s))) })
	t["tsvector_concat"] = change(func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
		return textsearch.Join(d, textsearch.Decode(args[1].String(i))), nil
	})
	t["tsvector_setweight"] = change(func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
		letter := loop.At[int16](args[1], i)
		w, err := weight(byte(letter))
		if err != nil {
			return nil, err
		}
		return d.Weigh(w, func(int) bool { return true }), nil
	})
	t["tsvector_setweight_by_filter"] = change(func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
		letter := byte(loop.At[int16](args[1], i))
		w, err := weight(letter)
		if err != nil {
			return nil, err
		}
		list, _, err := array.Texts(args[2], i)
		chosen := map[int]bool{}
		for _, s := range list {
			if s != nil {
				if k, ok := d.Find(*s); ok {
					chosen[k] = true
				}
			}
		}
		return d.Weigh(w, func(k int) bool { return chosen[k] }), err
	})
	t["tsvector_delete_str"] = change(func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
		return d.Without([]string{args[1].String(i)}), nil
	})
	t["tsvector_delete_arr"] = change(func(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
		list, _, err := array.Texts(args[1], i)
		var gone []string
		for _, s := range list {
			if s != nil {
				gone = append(gone, *s)
			}
		}
		return d.Without(gone), err
	})
	t["tsvector_filter"] = change(filter)
	t["tsvector_to_array"] = function.Map1(func(s string) []byte {
		d := textsearch.Decode(s)
		list := make([]string, len(d))
		for i := range d {
			list[i] = d[i].Word
		}
		return array.OfTexts(list)
	})
	t["array_to_tsvector"] = function.Row(fromArray)
	t["tsvector_unnest"] = function.Impl{Set: unnest}
}

// filter is ts_filter.
func filter(d textsearch.Document, args []*vector.Vector, i int) (textsearch.Document, error) {
	a, err := array.Decode(args[1].Bytes(i), types.Char)
	if err != nil {
		return nil, err
	}
	mask := 0
	for k := range a.N {
		if a.Elems.Null(k) {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "weight array may not contain nulls")
		}
		letter := byte(vector.Of[int16](a.Elems)[k])
		w, err := weight(letter)
		if err != nil {
			return nil, err
		}
		mask |= 1 << w
	}
	return d.Filter(mask), nil
}

func fromArray(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	list, _, err := array.Texts(args[0], i)
	if err != nil {
		return err
	}
	var found []textsearch.Occurrence
	for _, s := range list {
		switch {
		case s == nil:
			return pgerr.New(pgerr.NullValueNotAllowed, "lexeme array may not contain nulls")
		case *s == "":
			return pgerr.New(pgerr.ZeroLengthCharacterString, "lexeme array may not contain empty strings")
		}
		found = append(found, textsearch.Occurrence{Word: *s})
	}
	return put(textsearch.Collect(found, 0), nil, i, out)
}

// unnest returns each lexeme with its positions and weights.
func unnest(_ *function.Call, args []*vector.Vector) (function.Rows, error) {
	d := textsearch.Decode(string(args[0].Bytes(0)))
	columns := []*types.Type{types.Text, types.Builtin(types.Int2.Array), types.TextArray}
	return loop.List(columns, len(d), func(cols []*vector.Vector, at, k int) {
		cols[0].SetString(at, d[k].Word)
		places := d[k].Places
		if len(places) == 0 {
			cols[1].SetNull(at)
			cols[2].SetNull(at)
			return
		}
		positions := vector.New(types.Int2, places.Len())
		letters := make([]string, places.Len())
		for p := range letters {
			vector.Of[int16](positions)[p] = int16(places.At(p).Position())
			letters[p] = string(rune('D' - places.At(p).Weight()))
		}
		cols[1].SetBytes(at, array.FromVector(types.OIDInt2, positions, len(letters)))
		cols[2].SetBytes(at, array.OfTexts(letters))
	}), nil
}

// weights parses the weights argument of a ranking function, from D to A.
func weights(v *vector.Vector, i int) (w textsearch.Weights, err error) {
	a, err := array.Decode(v.Bytes(i), types.Float4)
	switch {
	case err != nil:
		return w, err
	case len(a.Dims) != 1:
		return w, pgerr.New(pgerr.ArraySubscriptError, "array of weight must be one-dimensional")
	case a.N < len(w):
		return w, pgerr.New(pgerr.ArraySubscriptError, "array of weight is too short")
	}
	for k := range a.N {
		if a.Elems.Null(k) {
			return w, pgerr.New(pgerr.NullValueNotAllowed, "array of weight must not contain nulls")
		}
	}
	for k := range w {
		if w[k] = vector.Of[float32](a.Elems)[k]; !(w[k] >= 0) {
			w[k] = textsearch.DefaultWeights[k]
		}
		if w[k] > 1 {
			return w, pgerr.New(pgerr.InvalidParameterValue, "weight out of range")
		}
	}
	return w, nil
}
