CREATE VIEW element_types AS
SELECT * FROM previous;
