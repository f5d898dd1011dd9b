package parquet

// physicalType is the enum Type of parquet.thrift.
type physicalType int32

const (
	typeBoolean physicalType = iota
	typeInt32
	typeInt64
	typeInt96
	typeFloat
	typeDouble
	typeByteArray
	typeFixedLenByteArray
	typeUndefined
)

func (t physicalType) String() string {
	return enumName(int(t), "BOOLEAN", "INT32", "INT64", "INT96", "FLOAT", "DOUBLE", "BYTE_ARRAY", "FIXED_LEN_BYTE_ARRAY")
}

// repetitionType is the enum FieldRepetitionType.
type repetitionType int32

const (
	fieldRequired repetitionType = iota
	fieldOptional
	fieldRepeated
)

// pageEncoding is the enum Encoding.
type pageEncoding int32

const (
	encodingPlain pageEncoding = iota
	_
	encodingPlainDict
	encodingRLE
	encodingBitPacked
	encodingDeltaBinaryPacked
	encodingDeltaLengthByteArray
	encodingDeltaByteArray
	encodingRLEDict
	encodingByteStreamSplit
)

func (e pageEncoding) String() string {
	return enumName(int(e), "PLAIN", "GROUP_VAR_INT", "PLAIN_DICTIONARY", "RLE", "BIT_PACKED", "DELTA_BINARY_PACKED",
		"DELTA_LENGTH_BYTE_ARRAY", "DELTA_BYTE_ARRAY", "RLE_DICTIONARY", "BYTE_STREAM_SPLIT", "ALP")
}

// compression is the enum CompressionCodec.
type compression int32

const (
	codecUncompressed compression = iota
	codecSnappy
	codecGzip
	_
	codecBrotli
	codecLz4
	codecZstd
	codecLz4Raw
)

func (c compression) String() string {
	return enumName(int(c), "UNCOMPRESSED", "SNAPPY", "GZIP", "LZO", "BROTLI", "LZ4", "ZSTD", "LZ4_RAW")
}

func enumName(value int, names ...string) string {
	if value < 0 || value >= len(names) {
		return "UNKNOWN"
	}
	return names[value]
}
