CREATE VIEW pg_prepared_statements AS
SELECT * FROM previous JOIN pg_prepared_statement_results() USING (name);

CREATE VIEW pg_hba_file_rules AS
SELECT *, CASE WHEN error IS NULL THEN count(*) FILTER (WHERE error IS NULL) OVER (ORDER BY line_number) END AS rule_number,
       current_setting('hba_file') AS file_name
FROM previous;

CREATE VIEW pg_ident_file_mappings AS
SELECT *, CASE WHEN error IS NULL THEN count(*) FILTER (WHERE error IS NULL) OVER (ORDER BY line_number) END AS map_number,
       current_setting('ident_file') AS file_name
FROM previous;
