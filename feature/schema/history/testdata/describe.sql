-- The schema as sorted lines, apart from OIDs, the order of columns and privileges, and whether inherited columns are also local.
SET search_path = pg_catalog;
WITH acl (id, kind, owner, acl) AS (
  SELECT oid::regclass::text, CASE relkind WHEN 'S' THEN 's' ELSE 'r' END, relowner, relacl FROM pg_class WHERE oid >= 16384 AND relkind NOT IN ('i', 'I', 't')
  UNION ALL SELECT attrelid::regclass || attname, 'c', 10, attacl FROM pg_attribute WHERE attrelid >= 16384 AND attacl IS NOT NULL AND NOT attisdropped
  UNION ALL SELECT oid::regprocedure::text, 'f', proowner, proacl FROM pg_proc WHERE oid >= 16384 AND prolang > 13
  UNION ALL SELECT oid::regtype::text, 'T', typowner, typacl FROM pg_type WHERE oid >= 16384 AND typtype IN ('e', 'd', 'r')
  UNION ALL SELECT nspname, 'n', nspowner, nspacl FROM pg_namespace WHERE oid >= 16384
  UNION ALL SELECT srvname, 'S', srvowner, srvacl FROM pg_foreign_server
  UNION ALL SELECT concat(defaclnamespace::regnamespace, defaclobjtype), 'r', defaclrole, defaclacl FROM pg_default_acl
), lines (line) AS (
  SELECT concat_ws(' ', id, owner::regrole, unnest(coalesce(acl, acldefault(kind::"char", owner)))) FROM acl
  UNION ALL SELECT concat_ws(' ', oid::regclass, relkind, relpersistence, reloptions, relrowsecurity, relforcerowsecurity, relreplident, reloftype::regtype,
    pg_get_partkeydef(oid), pg_get_expr(relpartbound, oid), pg_get_viewdef(oid), relispopulated) FROM pg_class WHERE oid >= 16384 AND relkind <> 't' AND relnamespace <> 99
  UNION ALL SELECT concat_ws(' ', attrelid::regclass, attname, format_type(atttypid, atttypmod), attcollation::regcollation, attnotnull, attidentity, attgenerated,
    attstorage, attstattarget, attfdwoptions, attinhcount, pg_get_expr(adbin, adrelid))
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped AND relkind NOT IN ('i', 'I', 't')
  UNION ALL SELECT concat_ws(' ', pg_get_indexdef(indexrelid), indisvalid, indisclustered, indisreplident) FROM pg_index JOIN pg_class c ON c.oid = indrelid
    WHERE indrelid >= 16384 AND relkind <> 't'
  UNION ALL SELECT concat_ws(' ', conrelid::regclass, contypid::regtype, conname, pg_get_constraintdef(oid)) FROM pg_constraint WHERE oid >= 16384
  UNION ALL SELECT concat_ws(' ', inhrelid::regclass, inhparent::regclass) FROM pg_inherits
  UNION ALL SELECT concat_ws(' ', seqrelid::regclass, seqtypid::regtype, seqstart, seqincrement, seqmin, seqmax, seqcache, seqcycle,
    (SELECT pg_describe_object(refclassid, refobjid, refobjsubid) FROM pg_depend WHERE objid = seqrelid AND deptype IN ('a', 'i'))) FROM pg_sequence
  UNION ALL SELECT concat_ws(' ', pg_get_triggerdef(oid), tgenabled) FROM pg_trigger WHERE NOT tgisinternal
  UNION ALL SELECT pg_get_ruledef(oid) FROM pg_rewrite WHERE oid >= 16384 AND rulename <> '_RETURN'
  UNION ALL SELECT pg_get_functiondef(oid) FROM pg_proc WHERE oid >= 16384 AND prokind <> 'a' AND prolang > 13
  UNION ALL SELECT concat_ws(' ', aggfnoid, aggtransfn, aggfinalfn, agginitval) FROM pg_aggregate WHERE aggfnoid::oid >= 16384
  UNION ALL SELECT concat_ws(' ', oid::regtype, typtype, format_type(typbasetype, typtypmod), typnotnull, pg_get_expr(typdefaultbin, 0),
    (SELECT array_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid)) FROM pg_type t WHERE oid >= 16384 AND typtype IN ('e', 'd', 'r', 'm', 'b')
  UNION ALL SELECT concat_ws(' ', pg_describe_object(classoid, objoid, objsubid), description) FROM pg_description WHERE objoid >= 16384
  UNION ALL SELECT DISTINCT pg_describe_object(classid, objid, 0) FROM pg_depend WHERE objid >= 16384 AND classid::regclass::text IN
    ('pg_operator', 'pg_cast', 'pg_opclass', 'pg_opfamily', 'pg_amop', 'pg_amproc', 'pg_collation', 'pg_conversion', 'pg_extension', 'pg_statistic_ext', 'pg_event_trigger')
  UNION ALL SELECT concat_ws(' ', objname, provider, label) FROM pg_seclabels
  UNION ALL SELECT amname FROM pg_am
  UNION ALL SELECT concat_ws(' ', mapcfg::regconfig, maptokentype, mapseqno, mapdict::regdictionary) FROM pg_ts_config_map WHERE mapcfg >= 16384
  UNION ALL SELECT concat_ws(' ', dictname, dictinitoption) FROM pg_ts_dict WHERE oid >= 16384
  UNION ALL SELECT concat_ws(' ', srvname, srvversion, srvoptions) FROM pg_foreign_server
  UNION ALL SELECT concat_ws(' ', ftrelid::regclass, ftoptions) FROM pg_foreign_table
  UNION ALL SELECT concat_ws(' ', srvname, usename, umoptions) FROM pg_user_mappings
  UNION ALL SELECT concat_ws(' ', pubname, pubinsert, pubupdate) FROM pg_publication
  UNION ALL SELECT concat_ws(' ', pubname, schemaname, tablename, rowfilter) FROM pg_publication_tables
  UNION ALL SELECT p::text FROM pg_policies p
)
SELECT coalesce(json_agg(line ORDER BY line), '[]') FROM lines;
