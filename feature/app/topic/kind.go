package topic

import (
	"fmt"

	"datapunk/ext"
)

var objectKinds = []ext.ObjectKind{{
	Name: "topic", NameColumns: []string{"topic"}, Creator: "datapunk.create_topic",
	Work: &ext.ObjectWork{Job: "topic"},
	Root: ext.ObjectTable{Name: "datapunk_topic.topics", Rules: topicRules, References: []ext.Reference{{Column: "topic", OnDrop: ext.Automatic,
		FixedColumns: []string{"message", "key", "published", "partition", "msg_offset", "id"}}}},
	Parts: []ext.ObjectTable{
		{Name: "datapunk_topic.partitions", Rules: partitionRules, Progress: []string{"head"}, Status: []string{"expired"}, Links: []ext.Link{{Column: "topic", Key: "topic"}}},
		{Name: "datapunk_topic.groups", Class: ext.ProgressState, Owner: "owner", Status: []string{"last_read"}, Links: []ext.Link{{Column: "topic", Key: "topic"}}}},
}}

var topicRules = ext.ObjectRules{Valid: []string{"retention > '0'", "max_messages > 0"}}

var partitionRules = ext.ObjectRules{Valid: []string{fmt.Sprint("partition BETWEEN 0 AND ", maxPartitions-1)}}
