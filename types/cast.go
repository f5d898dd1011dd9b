package types

// CastContext says where a cast may be applied automatically (pg_cast.castcontext).
type CastContext byte

// The cast contexts, from the most permissive to the least.
const (
	Implicit   CastContext = 'i'
	Assignment CastContext = 'a'
	Explicit   CastContext = 'e'
)

// CastMethod says how a cast is performed (pg_cast.castmethod).
type CastMethod byte

// The methods of pg_cast.
const (
	ByFunction CastMethod = 'f'
	ByIO       CastMethod = 'i'
	Binary     CastMethod = 'b'
)

// Cast is one row of pg_cast.
type Cast struct {
	OID            OID
	Source, Target OID
	Func           OID // pg_proc, if ByFunction
	Context        CastContext
	Method         CastMethod
}

var casts, castList = loadCasts()

// FindCast returns the built-in cast between two types, or nil.
func FindCast(source, target OID) *Cast { return casts[[2]OID{source, target}] }

// Casts lists pg_cast's rows by OID. The slice must not be changed.
func Casts() []*Cast { return castList }

func loadCasts() (map[[2]OID]*Cast, []*Cast) {
	index, list := map[[2]OID]*Cast{}, []*Cast{}
	for _, f := range Facts(castFacts) {
		c := &Cast{OID: FactOID(f[0]), Source: FactOID(f[1]), Target: FactOID(f[2]), Func: FactOID(f[3]),
			Context: CastContext(f[4][0]), Method: CastMethod(f[5][0])}
		index[[2]OID{c.Source, c.Target}] = c
		list = append(list, c)
	}
	return index, list
}

// NewerCasts are the casts that were added after PostgreSQL 15, with OIDs of our own.
var NewerCasts = []Cast{
	{OID: 14850, Source: OIDInt2, Target: OIDBytea, Func: 6367},
	{OID: 14851, Source: OIDInt4, Target: OIDBytea, Func: 6368},
	{OID: 14852, Source: OIDInt8, Target: OIDBytea, Func: 6369},
	{OID: 14853, Source: OIDBytea, Target: OIDInt2, Func: 6370},
	{OID: 14854, Source: OIDBytea, Target: OIDInt4, Func: 6371},
	{OID: 14855, Source: OIDBytea, Target: OIDInt8, Func: 6372},
}
