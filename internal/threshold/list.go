package threshold

// Each line gives the value of an ordinary build, and that of the small one.

// Batches.
const (
	BatchRows              = normal*2048 + small*5        // the rows of a full batch
	BatchBytes             = normal*(4<<20) + small*1021  // the strings of a batch of several rows
	ScarceBatchBytes       = normal*(128<<10) + small*251 // the same while memory is scarce
	LargeValueBytes        = normal*(16<<10) + small*127  // the length from which a value is shared instead of copied
	GatherDictionaryValues = normal*64 + small*3          // up to so many, Gather copies each value of a dictionary once
	StoreBatchBytes        = normal*(4<<20) + small*509   // the keys and values of a batch of stored rows
	FileBatchValues        = normal*(1<<20) + small*31    // rows times columns in a batch from a file or a foreign table
	FirstFunctionRows      = normal*16 + small*2          // the first request to a function or a remote query
)

// Column segments. SegmentRows and BlockRows are part of the storage format.
const (
	SegmentRows             = normal*(1<<16) + small*17   // the most rows of a segment
	BlockRows               = normal*2048 + small*3       // the rows that are packed together, and that a zone map describes
	MinSegmentBytes         = normal*(4<<20) + small*1009 // a segment ends early at a size between these two, by the node's memory
	MaxSegmentBytes         = normal*(128<<20) + small*4001
	CompressedSegmentRows   = normal*(32<<10) + small*11 // a compressed segment is smaller, since a lookup expands all its columns
	CompressedSegmentBytes  = normal*(8<<20) + small*2039
	CompressedLargeRow      = normal*(2<<10) + small*211   // it also ends once its rows of more than so many bytes
	CompressedLargeRowBytes = normal*(256<<10) + small*601 // have so many together, which each lookup would expand
	MinRunLength            = normal*32 + small*2          // the average length of runs from which a block is run-length encoded
	MaxNumberDictionary     = normal*(1<<10) + small*3     // the distinct numbers of a dictionary-encoded column
	MaxTextDictionary       = normal*(1<<15) + small*7     // the same for strings
	DictionarySampleRows    = normal*(1<<12) + small*5     // after so many mostly distinct strings, no dictionary is tried
	MaxPathBytes            = normal*(8<<20) + small*101   // the values of one jsonb path in a segment; larger ones are extracted row by row
	PathSampleRows          = normal*256 + small*5         // the documents from which the stored jsonb paths are chosen
	ClusteredChunkRows      = normal*2048 + small*7        // the values that are cached together in the order of a range index
	MaxGroupsPerBlock       = normal*512 + small*2         // with more, the first rows of a block's groups are not cached
	CursorWindowRows        = normal*256 + small*3         // the rows that a cursor over compressed rows decodes at once
	MinUnchangedWindow      = normal*512 + small*2         // so many unchanged rows are read apart from the changed ones around them
	MaxKnownChanges         = normal*(1<<12) + small*7     // the changed rows whose keys a lookup keeps
	MergedRowsPerPatch      = normal*1000 + small*2        // merging so many changed rows costs as much as patching a segment
	MaxBitmapValues         = normal*2048 + small*7        // a column of a segment with more distinct values has no bitmaps
)

// When tables get segments.
const (
	EagerLoadRows      = normal*(1<<16) + small*19 // a bulk load of so many rows writes statistics and segments
	AutoSegmentRows    = normal*(1<<17) + small*37 // a table of so many rows gets segments
	ScannedSegmentRows = normal*(8<<10) + small*7  // a smaller one does after repeated full scans, as dimension tables do
	RebuildMergedRows  = normal*(1<<16) + small*23 // the changed rows merged by scans that trigger a rebuild
)

// ScrubStepRows is how many rows the scrubber compares with an index in one snapshot.
const ScrubStepRows = normal*(8<<10) + small*31

// Scans.
const (
	MinSegmentBudget        = normal*256 + small*3       // a consumer that asks for fewer rows probably has a LIMIT, and gets them from the row store
	LongScanRows            = normal*(16<<10) + small*29 // until the scan has read so many
	CursorReadAheadRows     = normal*64 + small*3        // read at once for a cursor that has fetched as many singly
	RuntimeFilterSampleRows = normal*(16<<10) + small*13 // after so many rows, a scan judges the selectivity of a join's filter
	RuntimeFilterOrderRows  = normal*512 + small*2       // and after so many it reorders such filters
	MinColumnwiseFetch      = normal*8 + small*2         // so many fetched rows are decoded by column, with late materialization
	MinOrderedFetch         = normal*64 + small*3        // so many keys are fetched by a range scan
	MinSegmentFetch         = normal*64 + small*3        // so many are fetched from segments,
	MinFetchPerSegment      = normal*32 + small*2        // if each segment has so many of them on average
	MaxRowCacheFetchRows    = normal*(1<<26) + small*29  // unless they are read often, and the table has at most so many rows and fits the row cache
	MinCompressedFetch      = normal*4 + small*2         // so many are fetched from the segments of a compressed table
	MinSegmentLookups       = normal*16 + small*2        // after so many range lookups, a scan switches to segments
	MinSegmentLookupRows    = normal*8 + small*2         // if they average so many rows
	MinCachedProbes         = normal*8 + small*2         // after so many probes, an index may be copied to memory,
	MaxCachedEntries        = normal*(1<<15) + small*41  // unless it has more entries than this
	LooseScanDuplicates     = normal*32 + small*2        // the entries with one prefix that a loose scan reads before it seeks
	LooseScanBatchRows      = normal*64 + small*3        // the entries that it reads at once after a seek
	MaxSkipScanValues       = normal*(1<<14) + small*7   // the distinct values that a skip scan enumerates; it scans the rest in full
	TIDCacheRows            = normal*(1<<18) + small*101 // the row numbers whose primary keys are cached
	MaxCompiledValues       = normal*4096 + small*11     // the expressions of a VALUES list that stays compiled
	MaxEagerPartitions      = normal*16 + small*3        // with more partitions, the operators of each are built when it is first read
	FilteredEntries         = normal*1024 + small*7      // the index entries that are read at once if most may be dropped
	MaxGatheredKeys         = normal*(1<<17) + small*13  // the row keys of a GIN range that are sorted in memory
)

// Posting lists of GIN indexes.
const (
	PostingFanout       = normal*512 + small*3         // the row keys in a block, and the children of an inner block
	PostingChunkRows    = normal*128 + small*3         // the rows of a term that are decoded at once
	PostingBlockBytes   = normal*2048 + small*61       // the size of a block of posting lists
	PostingMergeRows    = normal*(1<<14) + small*17    // the rows whose pending entries are merged in one transaction
	PostingBufferBytes  = normal*(16<<20) + small*4099 // the terms that are inverted in memory
	PostingSmallBytes   = normal*(16<<10) + small*101  // smaller segments are always merged,
	PostingSegmentBytes = normal*(64<<20) + small*9001 // and none beyond this size
	PostingHeldRemovals = normal*256 + small*2         // the pending removals that a search keeps in memory
)

// Expressions.
const (
	MinFusedRows           = normal*128 + small*2     // the selected rows from which comparisons are fused, and unselected rows computed too
	MinCodedCaseRows       = normal*16 + small*2      // those from which the constant results of CASE get dictionary codes
	ArrayCastElements      = normal*(1<<14) + small*7 // the elements of an array that are cast at once
	MinDenseArithmeticRows = normal*32 + small*2      // above so many rows, numeric arithmetic runs over whole slices
	MinCodedDateRows       = normal*4096 + small*2    // after so many dates, a function is computed once for each day
	MinCachedBucketRows    = normal*16 + small*2      // from so many on, dates are truncated through caches
	MinTypedValuesRows     = normal*4 + small*2       // an INSERT with so many rows reads its literals as the types of their columns
)

// Hash tables and joins.
const (
	CachedHashSlots         = normal*(1<<16) + small*131  // a larger table exceeds the CPU cache, so lookups prefetch and use a Bloom filter
	MinOptimisticInsert     = normal*16 + small*2         // the batch size from which rows are inserted optimistically
	MinKeyCacheRows         = normal*4096 + small*7       // the input rows after which grouping uses a key cache and a lookup array
	KeyCacheSampleRows      = normal*(1<<14) + small*19   // the lookups after which that cache's hit rate is judged
	FreeDirectCells         = normal*(1<<14) + small*31   // the cells that a lookup array may have however few rows there are,
	MaxDirectCells          = normal*(1<<22) + small*1031 // and however many
	RehashRows              = normal*256 + small*7        // the rows that are rehashed at once when a table grows
	MinRangeJoinGroup       = normal*16 + small*2         // the average build rows with one key from which they are indexed by range
	MaxJoinDictionaryRows   = normal*(1<<18) + small*43   // the build rows up to which a join gives its output dictionary codes
	MinJoinDictionaryOutput = normal*(8<<10) + small*11   // the joined rows from which build rows with equal strings share a code,
	MaxJoinDictionaryValues = normal*(1<<12) + small*7    // unless there are more distinct ones than this
	FirstMergeJoinRows      = normal*64 + small*2         // a merge join's first request; later ones double
	MemoizeSampleMisses     = normal*1000 + small*7       // the misses after which Memoize judges its hit rate
)

// Aggregation and set operations.
const (
	FirstSortedAggregateRows = normal*64 + small*2         // the first request of an aggregation over sorted input
	MaxSortedAggregateGroups = normal*4096 + small*11      // the groups that it holds
	DuplicateSampleRows      = normal*(1<<18) + small*29   // the rows after which DISTINCT may find that duplicates are rare
	PercentileChunkRows      = normal*(32<<10) + small*13  // the values of percentiles that are stored together
	MinRadixSelection        = normal*512 + small*3        // more values are searched by radix selection instead of sorted
	SetSampleRows            = normal*(64<<10) + small*23  // the rows after which a set operation sizes its table by the estimate
	MaxPartialDistinctRows   = normal*(1<<17) + small*7    // the distinct rows that a worker remembers before it starts again
	ExactFloatSumRows        = normal*100_000 + small*1009 // the input size from which float aggregates use exact sums (decision 034)
)

// Sorts and windows.
const (
	MinAbbreviatedSort       = normal*32 + small*3        // fewer rows are sorted by full comparisons
	MinRadixSort             = normal*128 + small*7       // from so many on, abbreviated keys are sorted by radix sort
	MinPresizedSort          = normal*(32<<10) + small*19 // from so many on, the buffer is sized by the estimate
	TopNSlackRows            = normal*(8<<10) + small*11  // a top-N sort buffers so many rows before it discards those beyond its limit,
	TopNCutoffSlackRows      = normal*64 + small*3        // but only so many while a scan prunes by its cutoff,
	FirstTopNCutoffRows      = normal*256 + small*7       // and so many before the first cutoff
	MinGroupLimitRows        = normal*(32<<10) + small*13 // the buffered rows at which those beyond a per-group limit are discarded
	FirstIncrementalSortRows = normal*64 + small*2        // the first chunk of an incremental sort,
	MaxIncrementalSortRows   = normal*(32<<10) + small*23 // and its largest
	FirstMergeAppendRows     = normal*16 + small*2        // the first request to each input of a Merge Append
	FirstWindowRows          = normal*64 + small*2        // a window's first request, since a LIMIT may need only a few rows
	MinVectorizedFrames      = normal*32 + small*3        // from so many rows on, their frames are computed together,
	MaxVectorizedFrame       = normal*(8<<10) + small*19  // unless a moving frame is longer than this
	SuffixStateRows          = normal*16 + small*2        // the rows between two suffix states of a sliding aggregate
	MinSlidingFrame          = normal*64 + small*7        // the frame length from which those pay off
)

// Parallelism.
const (
	ParallelCost             = normal*2000 + small*11      // the least work of a morsel in µs, at the default of parallel_setup_cost
	MorselBytes              = normal*(1<<20) + small*4093 // the size of a morsel on disk
	MaterializedMorselRows   = normal*(8<<10) + small*7    // a morsel of rows in memory
	GroupMorselRows          = normal*(16<<10) + small*13  // a morsel of an aggregation's groups
	WindowMorselRows         = normal*(32<<10) + small*29  // a morsel of a window without PARTITION BY
	SortBucketRows           = normal*(16<<10) + small*23  // a bucket of a sample sort
	LongSortRun              = normal*(256<<10) + small*97 // the run length from which workers sort one run together instead of one each
	MinParallelBuildRows     = normal*(1<<13) + small*7    // the build rows of a hash join that are worth another goroutine
	MinParallelMergeCost     = normal*10_000 + small*13    // the cost in µs from which an input of a merge join runs in parallel
	MinUnmergedGroups        = normal*(8<<10) + small*11   // from so many groups on, the workers' partial aggregates are not merged
	MinPresizedGroups        = normal*(8<<10) + small*11   // the groups from which their final number is predicted
	MinParallelDistinctPairs = normal*(128<<10) + small*31 // the values of a DISTINCT aggregate from which the workers' sets are united in parallel
	FullTableSampleRows      = normal*(32<<10) + small*19  // the lookups after which a worker may stop probing its full hash table
	MinParallelDistinctRows  = normal*10_000 + small*7     // the input of a parallel DISTINCT
	MinParallelOutputRows    = normal*10_000 + small*11    // the output of an aggregation or a CTE that is divided among workers
	MinParallelSampleRows    = normal*10_000 + small*13    // the sample from which ANALYZE processes columns in parallel
	MinDistributedRows       = normal*100_000 + small*29   // the rows of a table from which a query may run on several nodes
	MinShippedRows           = normal*1024 + small*3       // smaller batches are combined before they are sent to another node
)

// Spilling. When an operator spills depends on work_mem, or in tests on config.Options.SpillRows.
const (
	MinSpillBlockBytes     = normal*(4<<10) + small*251 // the blocks of a temporary file have a size between these two, by work_mem
	MaxSpillBlockBytes     = normal*(64<<10) + small*1021
	SharedSliceRows        = normal*(8<<10) + small*64    // the rows of a shared buffer that a cursor views at once; a multiple of 64
	IndexedSpillBlockBytes = normal*(8<<10) + small*173   // a block of a spilled set, of which each lookup reads one
	SpoolIndexRows         = normal*256 + small*3         // the rows for each entry in the sparse index of a spool file
	MergeBatchBytes        = normal*(256<<10) + small*313 // the strings in a batch of merged runs, of which each worker queues several
	EventBlockBytes        = normal*(64<<10) + small*263  // queued triggers and checks are stored and spilled in such blocks
)

// Plans that are considered only for large inputs. Costs are in µs.
const (
	MinSpooledRows             = normal*1000 + small*7     // the table that a correlated subquery may read from a hash table
	MinLoopInvariantRows       = normal*200 + small*3      // the table that is cached for a recursion
	MinWindowJoinRows          = normal*100_000 + small*11 // the input of a window that may become a hash join
	MinCommonSubexpressionRows = normal*2000 + small*2     // the input from which a repeated call is computed once
	MinKeylessJoinPairs        = normal*1000 + small*13    // below so many pairs of rows, a nested loop is good enough
	MinStreamedJoinRows        = normal*10_000 + small*7   // the rows that a nested loop with a single row would lose by materializing
	MinRuntimeFilterRows       = normal*8192 + small*7     // the table for which a runtime filter is assumed to save time
	MinSkippedGroupRows        = normal*64 + small*3       // the groups of which a scan reads only the first rows
	MinCommonSubplanCost       = normal*2000 + small*13    // a subplan that may be computed once for several readers
	MinEagerAggregationCost    = normal*5000 + small*11    // a join below which rows may be aggregated
	MinAsOfJoinCost            = normal*1000 + small*7     // the lookups that an as-of join may replace
	MinPeekCost                = normal*1000 + small*7     // the build side before which the probe side is tested for a row
	MinAdaptiveExistsCost      = normal*10_000 + small*13  // an EXISTS that gets a second plan
	MinAdaptiveLimitCost       = normal*300 + small*7      // an ordered scan under LIMIT that gets a second plan
	MinMemoizeCost             = normal*200 + small*7      // all rescans of a node that may be memoized
)

// Bulk changes.
const (
	MinBulkInsertRows       = normal*2048 + small*7       // an INSERT of so many rows sorts them instead of buffering them
	MinBatchChangeRows      = normal*16 + small*2         // so many rows are updated, deleted or cascaded to together
	MaxEncodedBatchBytes    = normal*(1<<20) + small*1021 // the strings of a batch that a load encodes by columns
	MinPrelockRows          = normal*4 + small*2          // so many remote rows are locked together
	ActionBatchKeys         = normal*64 + small*3         // the keys of one statement of a batched referential action,
	ActionSetKeys           = normal*(1<<18) + small*11   // and of a set-based one
	MaxVerifiedKeys         = normal*(1<<17) + small*7    // the referenced keys that a statement remembers having checked
	EventBatchBytes         = normal*(4<<20) + small*257  // the queued checks that run together
	MinUnsortedKeyRows      = normal*100_000 + small*11   // ADD PRIMARY KEY may leave a table of so many rows unsorted
	ConcurrentIndexRows     = normal*512 + small*7        // the rows of one transaction of CREATE INDEX CONCURRENTLY
	RankedBuildRows         = normal*50_000 + small*13    // the same for a ranked index
	MaxGlobalIndexSuspects  = normal*100_000 + small*7    // the keys that an online change rechecks singly; beyond, it merges the indexes again
	FirstRewriteBacklog     = normal*10_000 + small*7     // the changed rows that an online rewrite may apply under its lock; it doubles with each attempt
	ImmediateViewChunkBytes = normal*(2<<20) + small*1013 // the changes that an immediate view processes at once,
	DeferredViewChunkBytes  = normal*(64<<10) + small*257 // and those of one entry in a deferred view's queue
	MaxPendingViewBytes     = normal*(4<<20) + small*2027 // a transaction's changes for views that stay in memory
	DataflowBufferBytes     = normal*(8<<20) + small*4099 // the rows that an operator of an incremental view buffers
	MinPartialStateRows     = normal*16 + small*3         // a group of so many rows stores its partial state; a smaller one is read again
)

// Large transactions and loads.
const (
	MinWriteBufferBytes   = normal*(4<<20) + small*32749 // a transaction spills its writes at a size between these two, by the node's memory
	MaxWriteBufferBytes   = normal*(32<<20) + small*65521
	MinLoadSortBytes      = normal*(16<<20) + small*16381 // likewise a load spills the rows that it sorts
	MaxLoadSortBytes      = normal*(256<<20) + small*32717
	SmallLoadBytes        = normal*(64<<10) + small*2029  // a load up to this size goes through the WAL instead of an sstable, which needs its own sync
	LoadListBytes         = normal*(1<<20) + small*4091   // the rows that a load hands to another goroutine at once
	MinLoadRangeBytes     = normal*(8<<20) + small*16369  // a file of a load has a quarter of the bytes before it, within these bounds,
	MaxLoadRangeBytes     = normal*(64<<20) + small*65519 // so that the last one, which is written alone, is a small part
	SortIndexBytes        = normal*(256<<10) + small*503  // the distance between entries in the sparse index of a load's sort file
	RewriteWindowBytes    = normal*(256<<10) + small*509  // garbage collection judges by so many bytes whether to rewrite a span
	MinSpilledFileKeys    = normal*(1<<13) + small*211    // the keys that are worth an sstable of their own, which costs a sync
	MinWriteRadixSort     = normal*24 + small*3           // more buffered writes are sorted by radix sort
	UniquenessProbeMisses = normal*16 + small*3           // the absent keys in a row after which an iterator stays open
	CompareBatchRows      = normal*256 + small*7          // the rows that a comparison of storages reads at once,
	CompareLookups        = normal*64 + small*3           // and the point reads or skipped rows after which it switches between lookups and a scan
	RaftChunkBytes        = normal*(1<<20) + small*8191   // a chunk of a large transaction in the Raft log
	StreamBufferBytes     = normal*(1<<20) + small*8179   // a transaction's changes for the commit stream that stay in memory
	StreamChunkBytes      = normal*(512<<10) + small*4079 // a chunk in which the rest is replicated
	CachedRowLocks        = normal*(1<<15) + small*257    // more uncontended row locks exceed the CPU cache, and are spilled
	MaxCachedCommitRows   = normal*10_000 + small*31      // the versions of a commit that enter the row cache
	KeyBoundLookups       = normal*64 + small*3           // the absent keys between two attempts to find a storage's greatest key
	KeyFilterProbes       = normal*(1<<12) + small*19     // the searches after which a storage may get a Bloom filter of its keys
	PreloadMisses         = normal*2048 + small*23        // the row cache misses after which a storage is read in order
	RangePageBytes        = normal*(8<<10) + small*509    // the records with which a page of the range cache is built,
	RangePageKeys         = normal*128 + small*5          // and the keys that are read for it
	MaxRangeScanRows      = normal*2048 + small*41        // a longer scan stops its storage from entering the range cache
	ReadAheadRows         = normal*128 + small*7          // the rows that are cached after a missed key
)
