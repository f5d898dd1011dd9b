package age

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "graph", Query: `SELECT nspname, nspowner, format('SELECT ag_catalog.create_graph(%L)', nspname), c.oid
		FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid AND relname = '_ag_label_vertex'`,
}}
