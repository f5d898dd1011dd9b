-- Functions of AGE that are not implemented. They raise feature_not_supported with their names.
CREATE FUNCTION load_labels_from_file(graph_name name, label_name name, file_path text, id_field_exists bool = true,
    load_as_agtype bool = false, delimiter text = ',')
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION load_edges_from_file(graph_name name, label_name name, file_path text, load_as_agtype bool = false, delimiter text = ',')
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_complete_graph(graph_name name, nodes int, edge_label name, node_label name = NULL)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION age_create_barbell_graph(graph_name name, graph_size int, bridge_size int, node_label name = NULL,
    node_properties agtype = NULL, edge_label name = NULL, edge_properties agtype = NULL)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_subgraph(new_graph name, from_graph name, node_filter text = '*', relationship_filter text = '*')
  RETURNS TABLE (node_count int8, relationship_count int8) LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported_set';
CREATE FUNCTION age_vle(agtype, agtype, agtype, agtype, agtype, agtype, agtype, OUT edges agtype, OUT start_id graphid, OUT end_id graphid)
  RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported_set';
CREATE FUNCTION age_vle(agtype, agtype, agtype, agtype, agtype, agtype, agtype, agtype, OUT edges agtype, OUT start_id graphid, OUT end_id graphid)
  RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported_set';
CREATE FUNCTION age_build_vle_match_edge(agtype, agtype)
  RETURNS agtype LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION age_graph_stats(agtype)
  RETURNS agtype LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION age_delete_global_graphs(agtype)
  RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION get_cypher_keywords(OUT word text, OUT catcode "char", OUT catdesc text)
  RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported_set';
