-- The option checkunique.

CREATE FUNCTION bt_index_check(index regclass, heapallindexed bool, checkunique bool)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME' STRICT PARALLEL RESTRICTED;
CREATE FUNCTION bt_index_parent_check(index regclass, heapallindexed bool, rootdescend bool, checkunique bool)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME' STRICT PARALLEL RESTRICTED;
REVOKE ALL ON FUNCTION bt_index_check(regclass, bool, bool), bt_index_parent_check(regclass, bool, bool, bool) FROM PUBLIC;
