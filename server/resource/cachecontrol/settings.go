package cachecontrol

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/evict"
	"datapunk/internal/setting"
	"datapunk/kv/warming"
)

func init() { ext.Register(ext.Extension{Name: "cachecontrol", Settings: settings}) }

const (
	blockSizeSetting = "datapunk.block_cache_size"
	rowSizeSetting   = "datapunk.row_cache_size"
	rowTTLSetting    = "datapunk.row_cache_ttl"
	warmingSetting   = "datapunk.warming"
	intervalSetting  = "datapunk.warming_interval"
	rateSetting      = "datapunk.warming_rate"
	slotSetting      = "datapunk.warming_slot"
)

var settings = []ext.Setting{
	{Name: blockSizeSetting, Kind: "integer", Default: "0", Unit: "kB", Max: math.MaxInt32, Context: "sighup",
		About: "The capacity of the block cache; 0 means a tenth of datapunk.memory."},
	{Name: rowSizeSetting, Kind: "integer", Default: "0", Unit: "kB", Max: math.MaxInt32, Context: "sighup",
		About: "The capacity of the row cache; 0 means a tenth of datapunk.memory, and what statements do not use."},
	{Name: rowTTLSetting, Kind: "integer", Default: "0", Unit: "s", Max: math.MaxInt32, Context: "sighup",
		About: "The age at which the policy ttl evicts a row; 0 means no limit."},
	{Name: warmingSetting, Kind: "enum", Default: "restore", Options: []string{"off", "restore", "predictive"}, Context: "sighup",
		About: "Warms the row cache after a restart or failover (restore), and also ahead of recurring load (predictive)."},
	{Name: intervalSetting, Kind: "integer", Default: "60", Unit: "s", Min: 1, Max: 86400, Context: "sighup",
		About: "How often the row cache's hot keys are saved, and copied to followers."},
	{Name: rateSetting, Kind: "integer", Default: "20000", Min: 1, Max: math.MaxInt32, Context: "sighup",
		About: "The limit on the rows that warming reads per second."},
	{Name: slotSetting, Kind: "integer", Default: "3600", Unit: "s", Min: 2, Max: 86400, Context: "sighup",
		About: "The time resolution of predictive warming. A change discards what was learned."},
}

// Settings are a node's settings for the caches of its store. A size of 0 stands for the default.
type Settings struct {
	Rows       evict.Options
	BlockBytes int64
	Warming    warming.Options
}

// ReadSettings returns their current values.
func ReadSettings(node setting.Source) Settings {
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(node.Setting(name), 10, 64) // validated when it was set
		return n
	}
	seconds := func(name string) time.Duration { return time.Duration(number(name)) * time.Second }
	return Settings{
		Rows:       evict.Options{Policy: evict.Policy(setting.CachePolicy.In(node)), Capacity: number(rowSizeSetting) << 10, TTL: seconds(rowTTLSetting)},
		BlockBytes: number(blockSizeSetting) << 10,
		Warming: warming.Options{Mode: warming.Mode(node.Setting(warmingSetting)), Interval: seconds(intervalSetting),
			Slot: seconds(slotSetting), Rate: int(number(rateSetting))},
	}
}

// Pinned reports whether a table, which may be nil, is pinned in the row cache.
func Pinned(r *desc.Relation) bool {
	return r != nil && slices.ContainsFunc(r.Options, func(o string) bool { return strings.EqualFold(o, "datapunk.cache_policy=pin") })
}
