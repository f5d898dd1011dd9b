package optimization

// The optimizations. docs/reference/optimizations.md describes each.
const (
	// Rewrites.

	FunctionInlining ID = iota
	CTEInlining
	SharedCTEInlining
	CTEPushdown
	SubqueryPullUp
	PredicatePushdown
	HavingPushdown
	OuterJoinReduction
	UnusedRemoval
	ConstantFolding
	ConstantPropagation
	TransitivePredicates
	OrFactoring
	NotNullReduction
	EmptyResult
	ExistsSimplification
	SemiJoin
	LateralDecorrelation
	HashedSubplan
	ConstantSortKeys
	WindowOrdering
	LimitPushdown
	RankLimit
	GroupKeyReduction
	EagerAggregation
	CTIDToKey

	// Plans.

	MinMaxIndex
	FirstPerGroup
	MonotonicOrder
	NearestNeighbour
	DerivedIndexBounds
	PartitionPruning
	FastStart
	OuterJoinReordering
	ParameterizedSubquery
	RightHashJoin
	NullSafeJoin
	RangeJoin
	SingleRowJoin
	DisjunctiveJoin
	AsOfJoin
	AntiJoinProbes
	AdaptiveExists
	Memoize
	ForeignPushdown
	CommonSubplans
	SubplanMemoization
	LoopInvariants
	WindowJoin
	JSONBPaths
	CommonSubexpressions
	GroupLimit
	TopN
	MinMax
	Parallel
	ColumnPruning
	PredicateTransfer
	TIDJoin
	AdaptiveLookup
	SkipScan
	IndexSpool
	AdaptiveLimit

	// Scans.

	ColumnSegments
	SegmentFetch
	ZoneMaps
	BitmapFilters
	FilterReordering
	ReadAhead
	OrderedFetch
	EntryLookup
	KeyLookup
	IndexProbeCache
	TIDCache
	RangeCache

	// Operators.

	EmptyOuterSide
	JoinDictionary
	PerfectHash
	HashPrefilter
	CaseAggregates
	HashedDistinct
	PercentileSelection
	AbbreviatedKeys
	SortByReference
	BatchedWindows
	SlidingAggregates
	BatchedSets
	PresizedGroups

	// Expressions.

	ScalarEvaluation
	UnboxedEvaluation
	InPlaceAssignment
	LoopBatches
	ConstantCaching
	DictionaryEvaluation
	FusedCalls
	SpeculativeEvaluation
	HashedInList
	FastNumberInput
	BatchKernels

	// Data changes.

	BulkLoad
	BulkInsert
	PostingLists
	BatchUpdate
	BatchDelete
	BatchMerge
	BatchLoad
	UnchangedRow
	RowReuse
	PartialRow
	OptimisticUpsert
	KeyFilter
	ForeignKeyCache
	ForeignKeySets
	EagerMaintenance
	IndexFromSegments
	SegmentReuse
	NarrowDelete
	KeyAsIndex
	SpanRewrite
	TypedLiterals

	// Caches.

	AutoParameterization
	AdaptiveParameterization
	PlanCache
	SharedPlans
	OperatorReuse
	CachedValidation
	DirectBind
	ResultCache

	// Clusters.

	DistributedQuery
	ShippedDML
	DirectScan
	RemoteFilter
	RemotePrefetch
	RemotePrelock

	count
)

var names = [count]string{
	FunctionInlining:         "function-inlining",
	CTEInlining:              "cte-inlining",
	SharedCTEInlining:        "shared-cte-inlining",
	CTEPushdown:              "cte-pushdown",
	SubqueryPullUp:           "subquery-pull-up",
	PredicatePushdown:        "predicate-pushdown",
	HavingPushdown:           "having-pushdown",
	OuterJoinReduction:       "outer-join-reduction",
	UnusedRemoval:            "unused-removal",
	ConstantFolding:          "constant-folding",
	ConstantPropagation:      "constant-propagation",
	TransitivePredicates:     "transitive-predicates",
	OrFactoring:              "or-factoring",
	NotNullReduction:         "not-null-reduction",
	EmptyResult:              "empty-result",
	ExistsSimplification:     "exists-simplification",
	SemiJoin:                 "semi-join",
	LateralDecorrelation:     "lateral-decorrelation",
	HashedSubplan:            "hashed-subplan",
	ConstantSortKeys:         "constant-sort-keys",
	WindowOrdering:           "window-ordering",
	LimitPushdown:            "limit-pushdown",
	RankLimit:                "rank-limit",
	GroupKeyReduction:        "group-key-reduction",
	EagerAggregation:         "eager-aggregation",
	CTIDToKey:                "ctid-to-key",
	MinMaxIndex:              "min-max-index",
	FirstPerGroup:            "first-per-group",
	MonotonicOrder:           "monotonic-order",
	NearestNeighbour:         "nearest-neighbour",
	DerivedIndexBounds:       "derived-index-bounds",
	PartitionPruning:         "partition-pruning",
	FastStart:                "fast-start",
	OuterJoinReordering:      "outer-join-reordering",
	ParameterizedSubquery:    "parameterized-subquery",
	RightHashJoin:            "right-hash-join",
	NullSafeJoin:             "null-safe-join",
	RangeJoin:                "range-join",
	SingleRowJoin:            "single-row-join",
	DisjunctiveJoin:          "disjunctive-join",
	AsOfJoin:                 "as-of-join",
	AntiJoinProbes:           "anti-join-probes",
	AdaptiveExists:           "adaptive-exists",
	Memoize:                  "memoize",
	ForeignPushdown:          "foreign-pushdown",
	CommonSubplans:           "common-subplans",
	SubplanMemoization:       "subplan-memoization",
	LoopInvariants:           "loop-invariants",
	WindowJoin:               "window-join",
	JSONBPaths:               "jsonb-paths",
	CommonSubexpressions:     "common-subexpressions",
	GroupLimit:               "group-limit",
	TopN:                     "top-n",
	MinMax:                   "min-max",
	Parallel:                 "parallel",
	ColumnPruning:            "column-pruning",
	PredicateTransfer:        "predicate-transfer",
	TIDJoin:                  "tid-join",
	AdaptiveLookup:           "adaptive-lookup",
	IndexSpool:               "index-spool",
	AdaptiveLimit:            "adaptive-limit",
	SkipScan:                 "skip-scan",
	ColumnSegments:           "column-segments",
	SegmentFetch:             "segment-fetch",
	ZoneMaps:                 "zone-maps",
	BitmapFilters:            "bitmap-filters",
	FilterReordering:         "filter-reordering",
	ReadAhead:                "read-ahead",
	OrderedFetch:             "ordered-fetch",
	EntryLookup:              "entry-lookup",
	KeyLookup:                "key-lookup",
	IndexProbeCache:          "index-probe-cache",
	RangeCache:               "range-cache",
	TIDCache:                 "tid-cache",
	EmptyOuterSide:           "empty-outer-side",
	JoinDictionary:           "join-dictionary",
	PerfectHash:              "perfect-hash",
	HashPrefilter:            "hash-prefilter",
	CaseAggregates:           "case-aggregates",
	HashedDistinct:           "hashed-distinct",
	PercentileSelection:      "percentile-selection",
	AbbreviatedKeys:          "abbreviated-keys",
	SortByReference:          "sort-by-reference",
	BatchedWindows:           "batched-windows",
	SlidingAggregates:        "sliding-aggregates",
	BatchedSets:              "batched-sets",
	PresizedGroups:           "presized-groups",
	ScalarEvaluation:         "scalar-evaluation",
	UnboxedEvaluation:        "unboxed-evaluation",
	InPlaceAssignment:        "in-place-assignment",
	LoopBatches:              "loop-batches",
	ConstantCaching:          "constant-caching",
	DictionaryEvaluation:     "dictionary-evaluation",
	FusedCalls:               "fused-calls",
	SpeculativeEvaluation:    "speculative-evaluation",
	HashedInList:             "hashed-in-list",
	BatchKernels:             "batch-kernels",
	FastNumberInput:          "fast-number-input",
	BulkLoad:                 "bulk-load",
	BulkInsert:               "bulk-insert",
	PostingLists:             "posting-lists",
	BatchUpdate:              "batch-update",
	BatchDelete:              "batch-delete",
	BatchMerge:               "batch-merge",
	BatchLoad:                "batch-load",
	UnchangedRow:             "unchanged-row",
	RowReuse:                 "row-reuse",
	PartialRow:               "partial-row",
	OptimisticUpsert:         "optimistic-upsert",
	KeyFilter:                "key-filter",
	ForeignKeyCache:          "foreign-key-cache",
	ForeignKeySets:           "foreign-key-sets",
	EagerMaintenance:         "eager-maintenance",
	IndexFromSegments:        "index-from-segments",
	SegmentReuse:             "segment-reuse",
	NarrowDelete:             "narrow-delete",
	KeyAsIndex:               "key-as-index",
	SpanRewrite:              "span-rewrite",
	TypedLiterals:            "typed-literals",
	AutoParameterization:     "auto-parameterization",
	AdaptiveParameterization: "adaptive-parameterization",
	PlanCache:                "plan-cache",
	SharedPlans:              "shared-plans",
	OperatorReuse:            "operator-reuse",
	CachedValidation:         "cached-validation",
	DirectBind:               "direct-bind",
	ResultCache:              "result-cache",
	DistributedQuery:         "distributed-query",
	ShippedDML:               "shipped-dml",
	DirectScan:               "direct-scan",
	RemoteFilter:             "remote-filter",
	RemotePrefetch:           "remote-prefetch",
	RemotePrelock:            "remote-prelock",
}

// WithFallback has the optimizations that may change course after they have begun.
var WithFallback = Of(HashedSubplan, NearestNeighbour, ForeignPushdown, AdaptiveLookup, IndexSpool, AdaptiveLimit,
	OrderedFetch, TIDCache, BatchUpdate, BatchDelete, BatchMerge, OptimisticUpsert, AdaptiveParameterization, DistributedQuery, ShippedDML)
