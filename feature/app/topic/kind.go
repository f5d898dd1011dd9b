package topic

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "topic", NameColumns: []string{"topic"}, Creator: "datapunk.create_topic",
	Root: ext.ObjectTable{Name: "datapunk_topic.topics", References: []ext.Reference{{Column: "topic", OnDrop: ext.Automatic,
		FixedColumns: []string{"message", "key", "published", "partition", "msg_offset", "id"}}}},
	Parts: []ext.ObjectTable{
		{Name: "datapunk_topic.partitions", Progress: []string{"head"}, Status: []string{"expired"}, Links: []ext.Link{{Column: "topic", Key: "topic"}}},
		{Name: "datapunk_topic.groups", Class: ext.ProgressState, Owner: "owner", Status: []string{"last_read"}, Links: []ext.Link{{Column: "topic", Key: "topic"}}}},
}}
