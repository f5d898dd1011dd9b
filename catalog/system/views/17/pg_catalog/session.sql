CREATE VIEW pg_prepared_statements AS
SELECT * FROM previous JOIN pg_prepared_statement_results() USING (name);

CREATE VIEW pg_hba_file_rules AS
SELECT *, CASE WHEN error IS NULL THEN count(*) FILTER (WHERE error IS NULL) OVER (ROWS UNBOUNDED PRECEDING) END AS rule_number,
       (ARRAY(SELECT pg_auth_file_sources('hba_file')))[row_number() OVER ()] AS file_name
FROM previous;

CREATE VIEW pg_ident_file_mappings AS
SELECT *, CASE WHEN error IS NULL THEN count(*) FILTER (WHERE error IS NULL) OVER (ROWS UNBOUNDED PRECEDING) END AS map_number,
       (ARRAY(SELECT pg_auth_file_sources('ident_file')))[row_number() OVER ()] AS file_name
FROM previous;
