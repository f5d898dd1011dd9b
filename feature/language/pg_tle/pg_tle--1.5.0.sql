DO $$
BEGIN
  IF NOT (SELECT rolsuper FROM pg_namespace JOIN pg_roles r ON r.oid = nspowner WHERE nspname = 'pgtle'::name) THEN
    RAISE insufficient_privilege USING MESSAGE = 'schema pgtle must be owned by a superuser';
  END IF;
  IF pg_catalog.to_regrole('pgtle_admin') IS NULL THEN
    CREATE ROLE pgtle_admin NOLOGIN;
  END IF;
END $$;
GRANT USAGE ON SCHEMA pgtle TO PUBLIC;
GRANT CREATE ON SCHEMA pgtle TO pgtle_admin;

-- These check that the caller has the privileges of pgtle_admin.
CREATE FUNCTION install_extension(name text, version text, description text, ext text, requires text[] DEFAULT NULL, schema text DEFAULT NULL)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION install_extension_version_sql(name text, version text, ext text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION install_update_path(name text, fromvers text, tovers text, ext text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION set_default_version(name text, version text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION uninstall_extension(extname text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION uninstall_extension(extname text, version text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'uninstall_version';
CREATE FUNCTION uninstall_extension_if_exists(extname text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION uninstall_update_path(extname text, fromvers text, tovers text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION uninstall_update_path_if_exists(extname text, fromvers text, tovers text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME';

CREATE FUNCTION available_extensions()
  RETURNS TABLE (name name, default_version text, superuser boolean, trusted boolean, relocatable boolean, schema name, requires name[], comment text)
  LANGUAGE C STABLE AS 'MODULE_PATHNAME';
CREATE FUNCTION available_extension_versions()
  RETURNS TABLE (name name, version text, superuser boolean, trusted boolean, relocatable boolean, schema name, requires name[], comment text)
  LANGUAGE C STABLE AS 'MODULE_PATHNAME';
CREATE FUNCTION extension_update_paths(name name) RETURNS TABLE (source text, target text, path text)
  LANGUAGE sql STABLE STRICT AS 'SELECT * FROM pg_catalog.pg_extension_update_paths($1)';

-- Hooks and base types raise feature_not_supported.
CREATE FUNCTION register_feature(proc regproc, feature text)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION register_feature_if_not_exists(proc regproc, feature text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION unregister_feature(proc regproc, feature text)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION unregister_feature_if_exists(proc regproc, feature text)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_shell_type(typenamespace regnamespace, typename name)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_shell_type_if_not_exists(typenamespace regnamespace, typename name)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_base_type(typenamespace regnamespace, typename name, infunc regprocedure, outfunc regprocedure,
  internallength int, alignment text DEFAULT 'int4', storage text DEFAULT 'plain')
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_base_type_if_not_exists(typenamespace regnamespace, typename name, infunc regprocedure, outfunc regprocedure,
  internallength int, alignment text DEFAULT 'int4', storage text DEFAULT 'plain')
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_operator_func(typenamespace regnamespace, typename name, opfunc regprocedure)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION create_operator_func_if_not_exists(typenamespace regnamespace, typename name, opfunc regprocedure)
  RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'unsupported';
