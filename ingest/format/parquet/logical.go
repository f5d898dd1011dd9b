package parquet

import "datapunk/ingest/format/decode"

// logicalType is the annotation that says what the values of a physical type mean.
type logicalType struct {
	id               int
	precision, scale int         // of a decimal
	unit             decode.Unit // of a time or timestamp
	utc              bool
	bits             int // of an integer
	signed           bool
}

// The members of the union LogicalType, by field ID.
const (
	logicalUnknown   = -1 // newer than this reader, or opaque to it: values are read as their physical type
	logicalNone      = 0
	logicalString    = 1
	logicalMap       = 2
	logicalList      = 3
	logicalEnum      = 4
	logicalDecimal   = 5
	logicalDate      = 6
	logicalTime      = 7
	logicalTimestamp = 8
	logicalInterval  = 9 // reserved; files have it as a converted type
	logicalInteger   = 10
	logicalNull      = 11
	logicalJSON      = 12
	logicalBSON      = 13
	logicalUUID      = 14
	logicalFloat16   = 15
	logicalVariant   = 16
)

// timeUnits are the members of the union TimeUnit.
var timeUnits = map[int]decode.Unit{1: decode.Millis, 2: decode.Micros, 3: decode.Nanos}

func decodeLogicalType(d *thrift) (t logicalType) {
	for t.id = range d.fields {
		for field := range d.fields {
			switch [2]int{t.id, field} {
			case [2]int{logicalDecimal, 1}:
				t.scale = int(d.int())
			case [2]int{logicalDecimal, 2}:
				t.precision = int(d.int())
			case [2]int{logicalTimestamp, 1}:
				t.utc = d.bool()
			case [2]int{logicalTime, 2}, [2]int{logicalTimestamp, 2}:
				t.unit = timeUnits[unionMember(d)]
			case [2]int{logicalInteger, 1}:
				t.bits = int(d.int())
			case [2]int{logicalInteger, 2}:
				t.signed = d.bool()
			}
		}
	}
	unknownUnit := (t.id == logicalTime || t.id == logicalTimestamp) && t.unit == decode.Unit{}
	if t.id <= 0 || t.id > logicalVariant || t.id == logicalBSON || unknownUnit {
		t.id = logicalUnknown
	}
	return t
}

// convertedTypes has the logical type for each value of the older enum ConvertedType.
var convertedTypes = []logicalType{
	{id: logicalString}, {id: logicalMap}, {id: logicalMap}, {id: logicalList}, {id: logicalEnum}, {id: logicalDecimal}, {id: logicalDate},
	{id: logicalTime, unit: decode.Millis}, {id: logicalTime, unit: decode.Micros},
	{id: logicalTimestamp, unit: decode.Millis, utc: true}, {id: logicalTimestamp, unit: decode.Micros, utc: true},
	{id: logicalInteger, bits: 8}, {id: logicalInteger, bits: 16}, {id: logicalInteger, bits: 32}, {id: logicalInteger, bits: 64},
	{id: logicalInteger, bits: 8, signed: true}, {id: logicalInteger, bits: 16, signed: true},
	{id: logicalInteger, bits: 32, signed: true}, {id: logicalInteger, bits: 64, signed: true},
	{id: logicalJSON}, {id: logicalUnknown}, {id: logicalInterval},
}

func convertedType(converted, precision, scale int) logicalType {
	if converted >= len(convertedTypes) {
		return logicalType{id: logicalUnknown}
	}
	t := convertedTypes[converted]
	t.precision, t.scale = precision, scale
	return t
}
