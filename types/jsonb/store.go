package jsonb

import (
	"datapunk/internal/pgerr"
)

// maxElems is the longest array that storing beyond its end may make.
const maxElems = 1<<25 - 1

// Store performs a subscript assignment. It creates what the path lacks: an array for a number, an object for a key, and nulls
// up to an index beyond the end.
func Store(b []byte, path []string, value []byte) ([]byte, error) { return store(b, path, 0, value) }

func store(b []byte, path []string, level int, value []byte) ([]byte, error) {
	if level == len(path) {
		return value, nil
	}
	if IsScalar(b) {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "cannot replace existing key").
			WithDetail("The path assumes key is a composite object, but it is a scalar value.")
	}
	step := path[level]
	if KindOf(b) == Object {
		pairs := Pairs(b)
		old, found := Lookup(b, step)
		v, err := value, error(nil)
		if found {
			v, err = store(old, path, level+1, value)
		} else {
			v, err = chain(path, level+1, value)
		}
		if err != nil {
			return nil, err
		}
		return NewObject(append(pairs, Pair{step, v})), nil
	}
	elems := Elems(b)
	i, ok := pathIndex(step)
	if !ok {
		return nil, pgerr.Newf(pgerr.InvalidTextRepresentation, "path element at position %d is not an integer: \"%s\"", level+1, step)
	}
	if i < 0 {
		if -i > len(elems) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "path element at position %d is out of range: %d", level+1, i)
		}
		i += len(elems)
	}
	var err error
	if i < len(elems) {
		if elems[i], err = store(elems[i], path, level+1, value); err != nil {
			return nil, err
		}
		return NewArray(elems), nil
	}
	if value, err = chain(path, level+1, value); err != nil {
		return nil, err
	}
	return beyond(elems, i, value)
}

// chain makes the containers that a path misses from a level on.
func chain(path []string, level int, value []byte) ([]byte, error) {
	for k := len(path) - 1; k >= level; k-- {
		i, ok := pathIndex(path[k])
		if !ok {
			value = NewObject([]Pair{{path[k], value}})
			continue
		}
		var err error
		if value, err = beyond(nil, i, value); err != nil {
			return nil, err
		}
	}
	return value, nil
}

// beyond adds an element with nulls before it.
func beyond(elems [][]byte, i int, value []byte) ([]byte, error) {
	if i > maxElems {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "number of jsonb array elements exceeds the maximum allowed (%d)", maxElems)
	}
	for len(elems) < i {
		elems = append(elems, NullValue)
	}
	return NewArray(append(elems, value)), nil
}
