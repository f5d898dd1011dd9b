// Package topic has durable, partitioned logs of messages with consumer groups. A topic is a table of its owner's.
//
// Invariants:
//
//	T1  A message gets its offset after it has committed, in a transaction of the sequencer's own. So publishers wait for nobody, and
//	    no message appears behind a consumer's position.
//	T2  A consumer locks only its group's position in the partitions that it reads, and moves that in its own transaction.
package topic

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types"
)

const (
	extension     = "datapunk_topic"
	maxPartitions = 256
	maxGroups     = 1000
	defaultBatch  = 100
	maxBatch      = 10_000 // messages that one read returns, or one transaction numbers
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Jobs: listJobs, BuiltinFunctions: functions, Views: views, Metrics: metrics})
}

var (
	topicParameter     = ext.Parameter{Name: "topic", Type: ext.Regclass, Required: true, Comment: "The topic."}
	groupParameter     = ext.Parameter{Name: "group_name", Type: types.Text, Required: true, Comment: "The consumer group."}
	retentionParameter = ext.Parameter{Name: "retention", Type: types.IntervalType, Comment: "How long messages are kept; 7 days at first."}
	sizeParameter      = ext.Parameter{Name: "max_messages", Type: types.Int8, Comment: "How many a partition keeps; 10 million at first."}
)

var functions = []ext.BuiltinFunction{
	{OID: 15145, Name: "create_topic", Grantee: ext.Public, Impl: ext.CalendarFunction(create), Comment: "Creates a table that is a topic.",
		Parameters: []ext.Parameter{{Name: "name", Type: types.Text, Required: true, Comment: "The table, as in CREATE TABLE."}, retentionParameter, sizeParameter,
			{Name: "partitions", Type: types.Int4, Comment: "How many consumers of a group can work at once; 1 by default."}}},
	{OID: 15146, Name: "alter_topic", Grantee: ext.Public, Impl: ext.CalendarFunction(alter), Comment: "Changes a topic's retention.",
		Parameters: []ext.Parameter{topicParameter, retentionParameter, sizeParameter}},
	{OID: 15147, Name: "topic_read", Grantee: ext.Public, Impl: function.Impl{Set: readWhole}, Comment: "Returns a group's next messages. A commit acknowledges them.",
		Parameters: []ext.Parameter{topicParameter, groupParameter,
			{Name: "max_messages", Type: types.Int4, Comment: "100 by default."},
			{Name: "wait", Type: types.IntervalType, Comment: "How long to wait for a message; 0 by default."}},
		Columns: []ext.Column{
			{Name: "partition", Type: types.Int4, Comment: "The partition, from 0."},
			{Name: "msg_offset", Type: types.Int8, Comment: "The position in the partition, from 1."},
			{Name: "key", Type: types.Text, Comment: "The key."},
			{Name: "message", Type: types.JSONB, Comment: "The message."},
			{Name: "published", Type: types.Timestamptz, Comment: "When it was inserted."}}},
	{OID: 15148, Name: "topic_seek", Grantee: ext.Public, Impl: ext.Function(seek), Comment: "Moves a group to an offset or a time.",
		Parameters: []ext.Parameter{topicParameter, groupParameter,
			{Name: "msg_offset", Type: types.Int8, Comment: "The next offset to read."},
			{Name: "since", Type: types.Timestamptz, Comment: "The time to read from; `infinity` skips all."},
			{Name: "partition", Type: types.Int4, Comment: "All by default."}}},
	{OID: 15149, Name: "drop_topic_group", Grantee: ext.Public, Impl: ext.Function(dropGroup), Comment: "Removes a consumer group.",
		Parameters: []ext.Parameter{topicParameter, groupParameter}},
}
