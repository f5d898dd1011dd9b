-- Hints for statements whose texts cannot be changed. Every session reads them as its own user.
CREATE TABLE hint_plan.hints (
    id serial PRIMARY KEY,
    norm_query_string text NOT NULL,
    application_name text NOT NULL,
    hints text NOT NULL
);
CREATE UNIQUE INDEX hints_norm_and_app ON hint_plan.hints (norm_query_string, application_name);

SELECT pg_catalog.pg_extension_config_dump('hint_plan.hints', '');
SELECT pg_catalog.pg_extension_config_dump('hint_plan.hints_id_seq', '');

GRANT USAGE ON SCHEMA hint_plan TO PUBLIC;
GRANT SELECT ON hint_plan.hints TO PUBLIC;
