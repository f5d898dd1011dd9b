-- The signatures are those of plpgsql_check 2.3, including the spelling of anyelememttype.

CREATE FUNCTION plpgsql_check_function_tb(funcoid regprocedure, relid regclass = 0, fatal_errors boolean = true, other_warnings boolean =
    true, performance_warnings boolean = false, extra_warnings boolean = true, security_warnings boolean = false, compatibility_warnings
    boolean = false, oldtable name = NULL, newtable name = NULL, anyelememttype regtype = 'integer', anyenumtype regtype = '-', anyrangetype
    regtype = 'int4range', anycompatibletype regtype = 'integer', anycompatiblerangetype regtype = 'int4range', without_warnings boolean =
    false, all_warnings boolean = false, use_incomment_options boolean = true, incomment_options_usage_warning boolean = false)
  RETURNS TABLE(functionid regproc, lineno integer, statement text, sqlstate text, message text, detail text, hint text, level text,
    "position" integer, query text, context text)
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_check_function_tb';

CREATE FUNCTION plpgsql_check_function(funcoid regprocedure, relid regclass = 0, format text = 'text', fatal_errors boolean = true,
    other_warnings boolean = true, performance_warnings boolean = false, extra_warnings boolean = true, security_warnings boolean = false,
    compatibility_warnings boolean = false, oldtable name = NULL, newtable name = NULL, anyelememttype regtype = 'integer', anyenumtype
    regtype = '-', anyrangetype regtype = 'int4range', anycompatibletype regtype = 'integer', anycompatiblerangetype regtype = 'int4range',
    without_warnings boolean = false, all_warnings boolean = false, use_incomment_options boolean = true, incomment_options_usage_warning
    boolean = false)
  RETURNS SETOF text
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_check_function';

CREATE FUNCTION plpgsql_check_function_tb(name text, relid regclass = 0, fatal_errors boolean = true, other_warnings boolean = true,
    performance_warnings boolean = false, extra_warnings boolean = true, security_warnings boolean = false, compatibility_warnings boolean =
    false, oldtable name = NULL, newtable name = NULL, anyelememttype regtype = 'integer', anyenumtype regtype = '-', anyrangetype regtype =
    'int4range', anycompatibletype regtype = 'integer', anycompatiblerangetype regtype = 'int4range', without_warnings boolean = false,
    all_warnings boolean = false, use_incomment_options boolean = true, incomment_options_usage_warning boolean = false)
  RETURNS TABLE(functionid regproc, lineno integer, statement text, sqlstate text, message text, detail text, hint text, level text,
    "position" integer, query text, context text)
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_check_function_tb_name';

CREATE FUNCTION plpgsql_check_function(name text, relid regclass = 0, format text = 'text', fatal_errors boolean = true, other_warnings
    boolean = true, performance_warnings boolean = false, extra_warnings boolean = true, security_warnings boolean = false,
    compatibility_warnings boolean = false, oldtable name = NULL, newtable name = NULL, anyelememttype regtype = 'integer', anyenumtype
    regtype = '-', anyrangetype regtype = 'int4range', anycompatibletype regtype = 'integer', anycompatiblerangetype regtype = 'int4range',
    without_warnings boolean = false, all_warnings boolean = false, use_incomment_options boolean = true, incomment_options_usage_warning
    boolean = false)
  RETURNS SETOF text
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_check_function_name';

CREATE FUNCTION __plpgsql_show_dependency_tb(funcoid regprocedure, relid regclass = 0)
  RETURNS TABLE(type text, oid oid, schema text, name text, params text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_show_dependency_tb';

CREATE FUNCTION __plpgsql_show_dependency_tb(name text, relid regclass = 0)
  RETURNS TABLE(type text, oid oid, schema text, name text, params text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_show_dependency_tb_name';

CREATE FUNCTION plpgsql_show_dependency_tb(funcoid regprocedure, relid regclass = 0)
  RETURNS TABLE(type text, oid oid, schema text, name text, params text)
  LANGUAGE sql AS 'SELECT * FROM @extschema@.__plpgsql_show_dependency_tb($1, $2) ORDER BY 1, 3, 4';

CREATE FUNCTION plpgsql_show_dependency_tb(fnname text, relid regclass = 0)
  RETURNS TABLE(type text, oid oid, schema text, name text, params text)
  LANGUAGE sql AS 'SELECT * FROM @extschema@.__plpgsql_show_dependency_tb($1, $2) ORDER BY 1, 3, 4';

CREATE FUNCTION plpgsql_profiler_function_tb(funcoid regprocedure)
  RETURNS TABLE(lineno integer, stmt_lineno integer, queryids bigint[], cmds_on_row integer, exec_stmts bigint, exec_stmts_err bigint,
    total_time double precision, avg_time double precision, max_time double precision[], processed_rows bigint[], source text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_function_tb';

CREATE FUNCTION plpgsql_profiler_function_tb(name text)
  RETURNS TABLE(lineno integer, stmt_lineno integer, queryids bigint[], cmds_on_row integer, exec_stmts bigint, exec_stmts_err bigint,
    total_time double precision, avg_time double precision, max_time double precision[], processed_rows bigint[], source text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_function_tb_name';

CREATE FUNCTION plpgsql_profiler_function_statements_tb(funcoid regprocedure)
  RETURNS TABLE(stmtid integer, parent_stmtid integer, parent_note text, block_num integer, lineno integer, queryid bigint, exec_stmts
    bigint, exec_stmts_err bigint, total_time double precision, avg_time double precision, max_time double precision, processed_rows bigint,
    stmtname text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_function_statements_tb';

CREATE FUNCTION plpgsql_profiler_function_statements_tb(name text)
  RETURNS TABLE(stmtid integer, parent_stmtid integer, parent_note text, block_num integer, lineno integer, queryid bigint, exec_stmts
    bigint, exec_stmts_err bigint, total_time double precision, avg_time double precision, max_time double precision, processed_rows bigint,
    stmtname text)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_function_statements_tb_name';

CREATE FUNCTION plpgsql_profiler_install_fake_queryid_hook()
  RETURNS void
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_install_fake_queryid_hook';

CREATE FUNCTION plpgsql_profiler_remove_fake_queryid_hook()
  RETURNS void
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_remove_fake_queryid_hook';

CREATE FUNCTION plpgsql_profiler_reset_all()
  RETURNS void
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_reset_all';

CREATE FUNCTION plpgsql_profiler_reset(funcoid regprocedure)
  RETURNS void
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_reset';

CREATE FUNCTION plpgsql_coverage_statements(funcoid regprocedure)
  RETURNS double precision
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_coverage_statements';

CREATE FUNCTION plpgsql_coverage_statements(name text)
  RETURNS double precision
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_coverage_statements_name';

CREATE FUNCTION plpgsql_coverage_branches(funcoid regprocedure)
  RETURNS double precision
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_coverage_branches';

CREATE FUNCTION plpgsql_coverage_branches(name text)
  RETURNS double precision
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_coverage_branches_name';

CREATE FUNCTION plpgsql_check_pragma(VARIADIC name text[])
  RETURNS integer
  LANGUAGE C AS 'MODULE_PATHNAME', 'plpgsql_check_pragma';

CREATE FUNCTION plpgsql_profiler_functions_all()
  RETURNS TABLE(funcoid regprocedure, exec_count bigint, exec_stmts_err bigint, total_time double precision, avg_time double precision,
    stddev_time double precision, min_time double precision, max_time double precision)
  LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'plpgsql_profiler_functions_all_tb';
