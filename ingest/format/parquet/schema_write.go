package parquet

import "slices"

// encode returns the SchemaElement. A field ID of 0 or less is left out.
func (e *element) encode(fieldID int32) thriftFields {
	f := thriftFields{3: int32(e.repetition), 4: e.name, 10: nil}
	if e.children > 0 {
		f[5] = int32(e.children)
	} else {
		f[1] = int32(e.physical)
	}
	if e.length > 0 {
		f[2] = int32(e.length)
	}
	if converted := e.logical.converted(); converted >= 0 {
		f[6] = int32(converted)
	}
	if e.logical.id == logicalDecimal {
		f[7], f[8] = int32(e.logical.scale), int32(e.logical.precision)
	}
	if fieldID > 0 {
		f[9] = fieldID
	}
	if e.logical.id != logicalNone {
		f[10] = e.logical.encode()
	}
	return f
}

// encode returns the LogicalType. Times are always written in microseconds.
func (t logicalType) encode() thriftFields {
	var member thriftFields
	switch t.id {
	case logicalDecimal:
		member = thriftFields{1: int32(t.scale), 2: int32(t.precision)}
	case logicalTime, logicalTimestamp:
		member = thriftFields{1: t.utc, 2: thriftFields{2: thriftFields{}}}
	case logicalInteger:
		member = thriftFields{1: int8(t.bits), 2: t.signed}
	}
	return append(make(thriftFields, t.id), member)
}

// converted returns the ConvertedType for older readers, or -1.
func (t logicalType) converted() int {
	if t.id == logicalTime { // TIME_MICROS would mean UTC
		return -1
	}
	t.precision, t.scale, t.utc = 0, 0, t.id == logicalTimestamp
	return slices.Index(convertedTypes, t)
}
