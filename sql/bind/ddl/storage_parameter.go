package ddl

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/index/ranked"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/types/term"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// parameter is a storage parameter: a boolean or a bounded number.
type parameter struct {
	on       byte // t table, c column; classes: B of Bloom filters, M of several ranges, or a term.Option; indexes: i btree, h hash, g gist, s spgist, n gin, b brin
	name     string
	boolean  bool
	min, max float64
}

// parameters lists PostgreSQL's storage parameters (manual, CREATE TABLE, ALTER TABLE and CREATE INDEX), and columnar. Most
// have no effect on this storage engine, and are only stored and shown.
var parameters = []parameter{
	{'t', "fillfactor", false, 10, 100},
	{'t', "toast_tuple_target", false, 128, 8160},
	{'t', "parallel_workers", false, 0, 1024},
	{'t', "user_catalog_table", true, 0, 0},
	{'t', "vacuum_truncate", true, 0, 0},
	{'t', cleanup, false, 0, 0},
	{'t', "autovacuum_enabled", true, 0, 0},
	{'t', "autovacuum_vacuum_threshold", false, 0, 2147483647},
	{'t', "autovacuum_vacuum_insert_threshold", false, -1, 2147483647},
	{'t', "autovacuum_analyze_threshold", false, 0, 2147483647},
	{'t', "autovacuum_vacuum_cost_limit", false, 1, 10000},
	{'t', "autovacuum_freeze_min_age", false, 0, 1000000000},
	{'t', "autovacuum_freeze_max_age", false, 100000, 2000000000},
	{'t', "autovacuum_freeze_table_age", false, 0, 2000000000},
	{'t', "autovacuum_multixact_freeze_min_age", false, 0, 1000000000},
	{'t', "autovacuum_multixact_freeze_max_age", false, 10000, 2000000000},
	{'t', "autovacuum_multixact_freeze_table_age", false, 0, 2000000000},
	{'t', "log_autovacuum_min_duration", false, -1, 2147483647},
	{'t', "autovacuum_vacuum_cost_delay", false, 0, 100},
	{'t', "autovacuum_vacuum_scale_factor", false, 0, 100},
	{'t', "autovacuum_vacuum_insert_scale_factor", false, 0, 100},
	{'t', "autovacuum_analyze_scale_factor", false, 0, 100},
	{'t', columnar, false, 0, 0},
	{'t', cachePolicy, false, 0, 0},
	{'t', desc.OrganizationParameter, false, 0, 0},
	{'p', desc.OrganizationParameter, false, 0, 0},
	{'t', desc.CompressedParameter, true, 0, 0},
	{'p', desc.CompressedParameter, true, 0, 0}, // the executor refuses it, with a hint
	{'t', desc.SegmentByParameter, false, 0, 0},
	{'p', desc.SegmentByParameter, false, 0, 0},
	{'t', desc.OrderByParameter, false, 0, 0},
	{'p', desc.OrderByParameter, false, 0, 0},
	{'t', desc.IncrementalParameter, true, 0, 0},
	{'t', desc.KeepDroppedParameter, true, 0, 0},
	{'i', "fillfactor", false, 10, 100},
	{'i', "deduplicate_items", true, 0, 0},
	{'h', "fillfactor", false, 10, 100},
	{'g', "fillfactor", false, 10, 100},
	{'g', buffering, false, 0, 0},
	{'s', "fillfactor", false, 10, 100},
	{'n', "fastupdate", true, 0, 0},
	{'n', "gin_pending_list_limit", false, 64, 2147483647},
	{'c', "n_distinct", false, -1, math.MaxFloat64},
	{'c', "n_distinct_inherited", false, -1, math.MaxFloat64},
	{'B', "n_distinct_per_range", false, -1, math.MaxInt32},
	{'B', "false_positive_rate", false, 0.0001, 0.25},
	{byte(term.Siglen), "siglen", false, 1, 2024},
	{byte(term.Siglen4), "siglen", false, 4, 2024},
	{byte(term.Numranges), "numranges", false, 1, 252},
	{'M', "values_per_range", false, 8, 256},
	{'b', "pages_per_range", false, 1, 131072},
	{'b', "autosummarize", true, 0, 0},
	{'t', partition.ByParameter, false, 0, 0},
	{'p', partition.AutoParameter, false, 0, 0},
	{'p', partition.GlobalParameter, true, 0, 0},
	{'p', partition.HashColumnParameter, false, 0, 0},
	{'p', partition.HashCountParameter, false, 1, partition.MaxHashCount},
	{'p', partition.SchemaParameter, false, 0, 0},
	{'p', partition.PrefixParameter, false, 0, 0},
	{'p', partition.CreatedParameter, false, 0, 1 << 62},
	{'t', partition.CreatedParameter, false, 0, 1 << 62},
	{'p', partition.IntegerNowParameter, false, 0, 0},
	{'p', partition.CompressibleParameter, true, 0, 0},
	{'t', partition.CompressibleParameter, true, 0, 0},
	{'t', desc.BucketColumnParameter, false, 1, 1600},
	{'t', desc.RealTimeParameter, true, 0, 0},
	{'t', desc.DroppedRangesParameter, false, 0, 0},
	{'t', desc.FollowParameter, false, 0, 0},
	{'t', desc.TimeZoneParameter, false, 0, 0},
	{'t', distributionColumn, false, 0, 0},
	{'t', colocation, false, 0, 0},
	{'t', "datapunk.shard_count", false, 1, 1024},
	{'t', "datapunk.reference", true, 0, 0},
	{'p', distributionColumn, false, 0, 0},
	{'p', colocation, false, 0, 0},
	{'p', "datapunk.shard_count", false, 1, 1024},
	{'p', "datapunk.reference", true, 0, 0},
	{'T', storageClass, false, 0, 0},
	{'T', "random_page_cost", false, 0, math.MaxFloat64},
	{'T', "seq_page_cost", false, 0, math.MaxFloat64},
	{'T', "effective_io_concurrency", false, 0, 1000},
	{'T', "maintenance_io_concurrency", false, 0, 1000},
}

// These take on, off or auto; the second also takes other boolean spellings. The third controls columnar storage.
const (
	buffering = "buffering"
	cleanup   = "vacuum_index_cleanup"
	columnar  = "datapunk.columnar"
)

// These take names (executor/distribution).
const distributionColumn, colocation = "datapunk.distribution_column", "datapunk.colocation"

// cachePolicy pins a table in the row cache.
const cachePolicy = "datapunk.cache_policy"

// StorageParameterNames lists the parameters of all but views and the index methods of extensions.
func StorageParameterNames() []string {
	names := []string{visible}
	for _, p := range parameters {
		names = append(names, p.name)
	}
	return names
}

// parameterName returns a parameter's name with its namespace, which pg_dump writes as one word.
func parameterName(d *pg.DefElem) string {
	if d.Defnamespace == "datapunk" || d.Defnamespace == "toast" {
		return d.Defnamespace + "." + d.Defname
	}
	return d.Defname
}

// storageParameters parses WITH (…) of a table or an index: name=value each.
func storageParameters(on byte, list []*pg.Node) ([]string, error) {
	var out []string
	for _, o := range list {
		d := o.GetDefElem()
		value := optionText(d.Arg)
		name := parameterName(d)
		toast := d.Defnamespace == "toast" && (on == 't' || on == 'p')
		if d.Defnamespace != "" && !toast && (d.Defnamespace != "datapunk" || !slices.ContainsFunc(parameters, func(p parameter) bool { return p.name == name })) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized parameter namespace \"%s\"", d.Defnamespace)
		}
		if name == "oids" && (on == 't' || on == 'p') {
			if value != "false" {
				return nil, pgerr.New(pgerr.FeatureNotSupported, "tables declared WITH OIDS are not supported")
			}
			continue
		}
		if d.Defname == "pg_attver" && on == 'c' {
			continue // PostgreSQL 15.20 writes it into dumps, and ignores it too
		}
		i := slices.IndexFunc(parameters, func(p parameter) bool {
			if toast {
				return p.on == 't' && p.name == d.Defname && p.toast()
			}
			return p.on == on && p.name == name
		})
		if i < 0 {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized parameter \"%s\"", strings.TrimPrefix(name, "toast."))
		}
		if err := parameters[i].check(value); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(o string) bool { return strings.HasPrefix(o, name+"=") }) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" specified more than once", parameters[i].name)
		}
		out = append(out, name+"="+value)
	}
	return out, nil
}

// visible is a parameter of all indexes. The planner ignores those where it is false.
const visible = "datapunk.visible"

// indexParameters is storageParameters for an index of a method. It normalizes the value of datapunk.visible.
func indexParameters(method string, list []*pg.Node) ([]string, error) {
	isVisible := func(n *pg.Node) bool { return parameterName(n.GetDefElem()) == visible }
	others := slices.DeleteFunc(slices.Clone(list), isVisible)
	out, err := methodParameters(method, others)
	switch {
	case err != nil || len(others) == len(list):
		return out, err
	case len(list)-len(others) > 1:
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" specified more than once", visible)
	case access.Methods[method].Kind.Ability().Columnar: // scans use it without asking the planner
		return nil, pgerr.Unsupported("parameter \"%s\" for access method \"%s\"", visible, method)
	}
	value := optionText(list[slices.IndexFunc(list, isVisible)].GetDefElem().Arg)
	on := slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(value))
	return append(out, visible+"="+strconv.FormatBool(on)), (&parameter{name: visible, boolean: true}).check(value)
}

// methodParameters parses the parameters that an index method defines.
func methodParameters(method string, list []*pg.Node) ([]string, error) {
	var options []ranked.Option
	if m := access.Ranked(method); m != nil {
		options = m.Options
	} else if m := access.Custom(method); m != nil {
		options = m.Options
	} else {
		return storageParameters(access.Methods[method].Options, list)
	}
	var out []string
	for _, node := range list {
		d := node.GetDefElem()
		name, value := parameterName(d), optionText(d.Arg)
		i := slices.IndexFunc(options, func(o ranked.Option) bool { return o.Name == name && d.Defnamespace == "" })
		if i < 0 {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized parameter \"%s\"", name)
		}
		if slices.ContainsFunc(out, func(o string) bool { return strings.HasPrefix(o, name+"=") }) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" specified more than once", name)
		}
		if o := options[i]; o.Kind != "string" {
			if err := (&parameter{name: name, min: o.Min, max: o.Max}).checkNumber(value, o.Kind == "real"); err != nil {
				return nil, err
			}
		}
		out = append(out, name+"="+value)
	}
	return out, nil
}

// toast reports whether the parameter also applies to TOAST tables.
func (p *parameter) toast() bool {
	return strings.HasPrefix(strings.TrimPrefix(p.name, "log_"), "autovacuum_") && !strings.Contains(p.name, "_analyze_") || strings.HasPrefix(p.name, "vacuum_")
}

func (p *parameter) check(value string) error {
	if p.name == storageClass {
		return nil // see checkStorageClass
	}
	if p.name == desc.SegmentByParameter || p.name == desc.OrderByParameter ||
		value != "" && (p.name == partition.ByParameter || p.name == partition.AutoParameter || p.name == distributionColumn || p.name == colocation) {
		return nil // the executor checks them against the table
	}
	if value != "" && slices.Contains([]string{partition.HashColumnParameter, partition.IntegerNowParameter, partition.SchemaParameter, partition.PrefixParameter,
		desc.TimeZoneParameter}, p.name) {
		return nil
	}
	if p.name == desc.DroppedRangesParameter {
		if _, ok := partition.ParseRanges(value); !ok {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for option \"%s\": %s", p.name, value)
		}
		return nil
	}
	if p.name == desc.FollowParameter {
		if !slices.Contains([]string{"on", "off", "always"}, strings.ToLower(value)) { // dumps of release 0.5 have the last
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"%s\": %s", p.name, value).
				WithDetail("Valid values are \"on\" and \"off\".")
		}
		return nil
	}
	booleans := []string{"true", "false", "on", "off", "yes", "no", "1", "0"}
	if p.name == buffering || p.name == columnar || p.name == cleanup {
		if value = strings.ToLower(value); !slices.Contains([]string{"on", "off", "auto"}, value) && (p.name != cleanup || !slices.Contains(booleans, value)) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"%s\": %s", p.name, value).
				WithDetail("Valid values are \"on\", \"off\", and \"auto\".")
		}
		return nil
	}
	if p.name == desc.IncrementalParameter && strings.EqualFold(value, "deferred") {
		return nil
	}
	if p.name == desc.OrganizationParameter {
		if !strings.EqualFold(value, desc.KeyOrder) && !strings.EqualFold(value, desc.InsertionOrder) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"%s\": %s", p.name, value).
				WithDetail("Valid values are \"key\" and \"insertion\".")
		}
		return nil
	}
	if p.name == cachePolicy {
		if !strings.EqualFold(value, "pin") {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for enum option \"%s\": %s", p.name, value).
				WithDetail("The only valid value is \"pin\".")
		}
		return nil
	}
	if p.boolean {
		if !slices.Contains(booleans, strings.ToLower(value)) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for boolean option \"%s\": %s", p.name, value)
		}
		return nil
	}
	return p.checkNumber(value, strings.HasSuffix(p.name, "_factor") && p.name != "fillfactor" || strings.HasSuffix(p.name, "_delay") || strings.HasSuffix(p.name, "_page_cost") || p.on == 'c' || p.on == 'B')
}

func (p *parameter) checkNumber(value string, real bool) error {
	kind := "integer"
	if real {
		kind = "floating point"
	}
	n, err := strconv.ParseFloat(value, 64)
	if kind == "integer" {
		n = math.RoundToEven(n)
	}
	if err != nil || math.IsNaN(n) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for %s option \"%s\": %s", kind, p.name, value)
	}
	if n < p.min || n > p.max {
		least, most := strconv.FormatInt(int64(p.min), 10), strconv.FormatInt(int64(p.max), 10)
		if kind != "integer" {
			least, most = strconv.FormatFloat(p.min, 'f', 6, 64), strconv.FormatFloat(p.max, 'f', 6, 64)
		}
		return pgerr.Newf(pgerr.InvalidParameterValue, "value %s out of bounds for option \"%s\"", value, p.name).
			WithDetail("Valid values are between \"%s\" and \"%s\".", least, most)
	}
	if p.on == byte(term.Siglen4) && math.Mod(n, 4) != 0 {
		return pgerr.Newf(pgerr.InvalidParameterValue, "%s value must be a multiple of 4", p.name)
	}
	return nil
}

// isColumnar reports whether an access method is the built-in alias columnar, which means datapunk.columnar = on.
func (b *Binder) isColumnar(method string) bool {
	return method == "columnar" && b.Catalog.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: method}) == nil
}

// withMethod adds the parameter that an access method stands for to those of a new table.
func (b *Binder) withMethod(options []string, method string) ([]string, error) {
	if !b.isColumnar(method) {
		return options, nil
	}
	if slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(o, columnar+"=") }) {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" cannot be given together with USING %s", columnar, method)
	}
	return append(options, columnar+"=on"), nil
}

// relationParameters is storageParameters for a relation that may be partitioned, and has the parameters present so far.
// A table with automatic partitions also takes PostgreSQL's parameters of tables, for those partitions.
func (b *Binder) relationParameters(on byte, list []*pg.Node, present []string) ([]string, error) {
	isAuto := func(n *pg.Node) bool { return parameterName(n.GetDefElem()) == partition.AutoParameter }
	if on == 'p' && (partition.Parameter(present, partition.AutoParameter) != "" || slices.ContainsFunc(list, isAuto)) {
		isPlain := func(n *pg.Node) bool { return !strings.Contains(parameterName(n.GetDefElem()), ".") }
		own, err := storageParameters('p', slices.DeleteFunc(slices.Clone(list), isPlain))
		if err != nil {
			return nil, err
		}
		inherited, err := storageParameters('t', slices.DeleteFunc(slices.Clone(list), func(n *pg.Node) bool { return !isPlain(n) }))
		return append(own, inherited...), err
	}
	options, err := storageParameters(on, list)
	if err != nil && on == 'p' && compat.PartitionedParameterError.In(b.Catalog.Level()) &&
		slices.ContainsFunc(list, func(n *pg.Node) bool { return n.GetDefElem().Defnamespace == "" && n.GetDefElem().Defname != "oids" }) {
		return nil, pgerr.New(pgerr.WrongObjectType, "cannot specify storage parameters for a partitioned table").
			WithHint("Specify storage parameters for its leaf partitions instead.")
	}
	return options, err
}
