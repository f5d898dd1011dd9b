-- Auditing depends on the settings alone. These objects read and verify the node's audit chain.
CREATE SCHEMA pgaudit;

CREATE FUNCTION pgaudit.read_log(from_id bigint DEFAULT 1,
    OUT id bigint, OUT log_time timestamptz, OUT audit_type text, OUT class text, OUT command text, OUT object_type text,
    OUT object_name text, OUT columns text[], OUT statement text, OUT parameters text, OUT rows bigint, OUT login_name text,
    OUT user_name text, OUT database_name text, OUT application_name text, OUT client text, OUT pid integer,
    OUT statement_id bigint, OUT substatement_id bigint, OUT hash text)
RETURNS SETOF record AS 'MODULE_PATHNAME', 'pgaudit_read_log' LANGUAGE C STRICT;

CREATE VIEW pgaudit.log_event AS SELECT * FROM pgaudit.read_log(1);

CREATE FUNCTION pgaudit.chain_head(OUT id bigint, OUT hash text)
AS 'MODULE_PATHNAME', 'pgaudit_chain_head' LANGUAGE C;

CREATE FUNCTION pgaudit.verify_chain(head_id bigint DEFAULT NULL, head_hash text DEFAULT NULL,
    OUT valid boolean, OUT first_id bigint, OUT last_id bigint, OUT problem text)
AS 'MODULE_PATHNAME', 'pgaudit_verify_chain' LANGUAGE C;

REVOKE ALL ON FUNCTION pgaudit.read_log(bigint), pgaudit.chain_head(), pgaudit.verify_chain(bigint, text) FROM PUBLIC;
